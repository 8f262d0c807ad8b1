package faults

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const (
	downloaders   = 18
	downloadBytes = 30 * 8 << 10 // as testdata/downloads.go.txt sends them, in three seconds
)

// Growing, a rolling deploy, shrinking and a restart of the nodes lose no stored command and cut no download. The flag
// -size counts devices.
func TestDeploy(t *testing.T) {
	tier.Long(t, "real processes take seconds")
	program := buildGatewayWithDownloads(t)
	t.Run("nodes", func(t *testing.T) {
		g := newGatewayRun(t, program, 6, nil)
		for _, in := range g.instances[3:] {
			in.env = append(in.env, "LEAVE_ON_STOP=1")
		}
		g.deploy(g.rollFirstThree)
	})
	t.Run("guests", func(t *testing.T) {
		imctl, nodes, meshes := startGatewayNodes(t)
		g := newGatewayRun(t, program, 6, meshes)
		awaitNode := func(n *child.Node) { g.awaitProbe(n.Process, "http://"+n.Admin+"/readyz?rollout") }
		for _, n := range nodes {
			awaitNode(n)
		}
		g.deploy(func() {
			began := time.Now()
			for _, n := range nodes {
				g.terminate(n.Process)
				if err := imctl.Start(n); err != nil {
					t.Fatal(err)
				}
				awaitNode(n)
			}
			for _, c := range g.droppedSince(began) {
				t.Errorf("%s: the restart of the nodes has closed a connection to instance %d after %v",
					c.closed.Format(time.TimeOnly), c.instance, c.closed.Sub(c.opened))
			}
		})
	})
}

func (g *gatewayRun) deploy(restartNodes func()) {
	g.startAll(0, 1, 2)
	g.connectDevices(sizeOr(300))
	defer g.check()
	stopLoad := g.startLoad()
	defer stopLoad()
	var downloads downloadCounts
	defer g.startDownloads(&downloads)()

	for _, step := range []struct {
		name string
		do   func()
	}{
		{"three to six instances", func() { g.startAll(3, 4, 5) }},
		{"rolling deploy", g.rollFirstThree}, // this also brings devices to the new instances
		{"six to three instances", g.stopLastThree},
		{"restart of the nodes", restartNodes},
	} {
		began := time.Now()
		step.do()
		g.t.Logf("%s: %v, %d connections closed", step.name, time.Since(began).Round(time.Second/10), len(g.droppedSince(began)))
		g.awaitMostDevices()
		g.awaitAnswers()
		want := downloads.whole.Load() + 2*downloaders
		wait.Until(g.t, "downloads go on", func() bool { return downloads.whole.Load() >= want })
	}
	stopLoad()
	g.awaitDevices()
	wait.For(g.t, "the stored commands arrive", g.allArrived)
}

func (g *gatewayRun) rollFirstThree() {
	for i, in := range g.instances[:3] {
		in.unlisted.Store(true)
		g.restart(i)
	}
}

func (g *gatewayRun) stopLastThree() {
	var leaving []*child.Process
	for _, in := range g.instances[3:] {
		in.unlisted.Store(true)
		leaving = append(leaving, in.Process)
	}
	g.terminate(leaving...)
}

func (g *gatewayRun) droppedSince(began time.Time) (all []*gatewayConnection) {
	for _, d := range g.devices {
		d.mu.Lock()
		for _, c := range d.dropped {
			if c.closed.After(began) {
				all = append(all, c)
			}
		}
		d.mu.Unlock()
	}
	return all
}

type downloadCounts struct{ whole, notBegun atomic.Int64 }

// startDownloads fetches from some further devices again and again, through random instances. Those devices never
// close a connection themselves, so each download that has begun must arrive whole.
func (g *gatewayRun) startDownloads(counts *downloadCounts) (stop func()) {
	ctx, cancel := context.WithCancel(g.t.Context())
	var running sync.WaitGroup
	for i := range downloaders {
		random := rand.New(rand.NewPCG(uint64(i), 0)) // the load owns that of the run
		d := &gatewayDevice{name: fmt.Sprint("file-", i), instances: g.instances, readers: &g.readers, random: forkRandom(random)}
		g.t.Cleanup(d.leave)
		d.arrive()
		running.Go(func() {
			for ctx.Err() == nil {
				if g.download(g.pick(random).url + "download/" + d.name) {
					counts.whole.Add(1)
				} else {
					counts.notBegun.Add(1)
					clock.Sleep(ctx, 200*time.Millisecond)
				}
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
		g.t.Logf("%d downloads were whole, and %d attempts found no instance or no device", counts.whole.Load(), counts.notBegun.Load())
	}
}

func (g *gatewayRun) download(url string) (whole bool) {
	began := time.Now()
	response, err := g.http.Get(url)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return false
	}
	n, err := io.Copy(io.Discard, response.Body)
	if err != nil || n != downloadBytes {
		g.t.Errorf("%s: %s was cut after %v and %d bytes: %v", time.Now().Format(time.TimeOnly), url, time.Since(began), n, err)
	}
	return err == nil
}

// startGatewayNodes starts three nodes of imctl for guests, and does not wait for them.
func startGatewayNodes(t *testing.T) (imctl child.Imctl, nodes []*child.Node, meshes []string) {
	imctl = child.Imctl{Path: Binary(t), Dir: t.TempDir()}
	for i := range 3 {
		n, err := child.NewNode(fmt.Sprint("n", i+1), "--cluster", "imroute", "--secret", gatewaySecret)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if n.Close(); t.Failed() && n.Process != nil {
				t.Log(n.Report())
			}
		})
		nodes, meshes = append(nodes, n), append(meshes, n.Mesh)
	}
	for _, n := range nodes {
		n.Flags = append(n.Flags, "--join", strings.Join(meshes, ","))
		if err := imctl.Start(n); err != nil {
			t.Fatal(err)
		}
	}
	return imctl, nodes, meshes
}

// buildGatewayWithDownloads builds docs/examples/gateway with the additions in testdata/downloads.go.txt.
func buildGatewayWithDownloads(t *testing.T) string {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	example, err := filepath.Abs("../../../../docs/examples/gateway")
	must(err)
	additions, err := filepath.Abs("testdata/downloads.go.txt")
	must(err)
	file, err := os.ReadFile(filepath.Join(example, "main.go"))
	must(err)
	source, dir := string(file), t.TempDir()
	for after, added := range map[string]string{
		"Conn: conn,":               " HTTP: http.HandlerFunc(download),",
		"Data: *data,":              ` LeaveOnStop: os.Getenv("LEAVE_ON_STOP") != "",`,
		"mux := http.NewServeMux()": `; mux.Handle("GET /download/{name}", downloadProxy(n))`,
	} {
		if strings.Count(source, after) != 1 {
			t.Fatalf("the example does not have %q once", after)
		}
		source = strings.Replace(source, after, after+added, 1)
	}
	main, overlay, program := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "gateway")
	replacements, err := json.Marshal(map[string]any{"Replace": map[string]string{
		filepath.Join(example, "main.go"): main, filepath.Join(example, "downloads.go"): additions,
	}})
	must(err)
	must(os.WriteFile(main, []byte(source), 0o600))
	must(os.WriteFile(overlay, replacements, 0o600))
	if out, err := exec.Command("go", "build", "-overlay", overlay, "-o", program, example).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return program
}
