package faults

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/testdata/kit/child"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

const (
	gatewayVisitEvery = 20 * time.Millisecond
	gatewayVisitSize  = 4 // commands
)

func TestExampleGatewayIsShortAndInItsGuide(t *testing.T) {
	source, err := os.ReadFile("../../../../docs/examples/gateway/main.go")
	if err != nil {
		t.Fatal(err)
	}
	if guide, err := os.ReadFile("../../../../docs/build/gateway.md"); !strings.Contains(string(guide), "```go\n"+string(source)+"```") {
		t.Errorf("the guide does not show the example as it is: %v", err)
	}
	if lines := strings.Count(string(source), "\n"); lines > 150 {
		t.Errorf("the example has %d lines, want at most 150", lines)
	}
	if imports := strings.Count(string(source), `"imroute/`); imports > 2 {
		t.Errorf("the example imports %d of our packages, want at most 2", imports)
	}
}

// Rolling restarts, kill -9 and pauses lose and reorder no acknowledged command, and no device has two sessions.
// Each fault hits every instance in turn, and so the leader too. The flag -size counts devices.
func TestExampleGateway(t *testing.T) {
	g := startGateway(t, sizeOr(300))
	defer g.check()
	stopLoad := g.startLoad()
	defer stopLoad()

	for _, fault := range []struct {
		name string
		do   func(instance int)
	}{{"restart", g.restart}, {"kill -9", g.kill}, {"pause", g.pause}} {
		for i := range g.instances {
			g.awaitMostDevices()
			g.awaitAnswers()
			began := time.Now()
			fault.do(i)
			t.Logf("%s: %s of instance %d, for %v", began.Format(time.TimeOnly), fault.name, i, time.Since(began).Round(time.Second/10))
		}
	}
	g.awaitAnswers()
	stopLoad()
	g.awaitDevices()
	wait.For(t, "the stored commands arrive", g.allArrived)
}

// gatewayRun is three processes of docs/examples/gateway, with their devices and callers.
type gatewayRun struct {
	t         *testing.T
	program   string
	instances []*gatewayInstance
	devices   []*gatewayDevice
	random    *rand.Rand // owned by the load once that runs
	http      *http.Client
	listing   *time.Ticker // paces the polls of the list, which is costly with many devices
	answered  atomic.Int64
	pauses    gatewayPauses
}

type gatewayInstance struct {
	*child.Process // the latest run
	url, log       string
	flags          []string
	paused         atomic.Bool
}

func startGateway(t *testing.T, devices int) *gatewayRun {
	g := &gatewayRun{
		t: t, program: buildExample(t, "gateway"), random: rand.New(rand.NewPCG(seed.Of(t), 0)), pauses: gatewayPauses{},
		listing: time.NewTicker(time.Second),
		http:    &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 64}},
	}
	t.Cleanup(g.http.CloseIdleConnections)
	meshes := []string{ports.Free(t), ports.Free(t), ports.Free(t)}
	var addrs []string
	for i, mesh := range meshes {
		dir, listen := t.TempDir(), ports.Free(t)
		addrs = append(addrs, ports.Free(t))
		in := &gatewayInstance{url: "http://" + listen + "/", log: filepath.Join(dir, "log"), flags: []string{
			"-data", filepath.Join(dir, "data"), "-devices", addrs[i], "-listen", listen, "-mesh", mesh, "-join", strings.Join(meshes, ","),
		}}
		g.instances = append(g.instances, in)
		g.start(i)
		t.Cleanup(func() {
			in.Kill()
			if t.Failed() {
				t.Log(in.Report())
			}
		})
	}
	for i := range g.instances {
		g.awaitReady(i)
	}

	var readers sync.WaitGroup
	t.Cleanup(func() {
		for _, d := range g.devices {
			d.leave()
		}
		readers.Wait()
	})
	began := time.Now()
	for i := range devices {
		d := &gatewayDevice{name: fmt.Sprint("pump-", i), addrs: addrs, readers: &readers, random: forkRandom(g.random)}
		g.devices = append(g.devices, d)
		d.arrive()
	}
	g.awaitDevices()
	t.Logf("%d devices have connected in %v", devices, time.Since(began).Round(time.Second/10))
	return g
}

func forkRandom(r *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(r.Uint64(), 0)) }

func (g *gatewayRun) start(i int) {
	in := g.instances[i]
	process, err := child.Start(exec.Command(g.program, in.flags...), in.log)
	if err != nil {
		g.t.Fatal(err)
	}
	in.Process = process
}

func (g *gatewayRun) awaitReady(i int) {
	if err := g.instances[i].AwaitOutput(g.t.Context(), "\nready\n"); err != nil {
		g.t.Fatal(err)
	}
}

func (g *gatewayRun) restart(i int) {
	in := g.instances[i]
	if err := in.Terminate(); err != nil {
		g.t.Fatal(err)
	}
	wait.Until(g.t, "the instance exits", func() bool { return !in.Running() })
	if in.Err != nil {
		g.t.Errorf("after SIGTERM: %v\n%s", in.Err, in.Report())
	}
	g.start(i)
	g.awaitReady(i)
}

func (g *gatewayRun) kill(i int) {
	g.instances[i].Kill()
	g.awaitFailover(i)
	g.start(i)
	g.awaitReady(i)
}

// pause lasts until the others have taken over, so the instance wakes up with sockets whose ids it has lost.
func (g *gatewayRun) pause(i int) {
	process := g.instances[i].Cmd.Process
	if err := pauseProcess(process); err != nil {
		g.t.Fatal(err)
	}
	g.pauses[i] = time.Now()
	g.instances[i].paused.Store(true)
	defer g.instances[i].paused.Store(false)
	g.awaitFailover(i)
	if err := resumeProcess(process); err != nil {
		g.t.Fatal(err)
	}
}

// awaitFailover waits until the other instances have freed the ids of one that has failed, and serve without it.
func (g *gatewayRun) awaitFailover(failed int) {
	other := (failed + 1) % len(g.instances)
	wait.For(g.t, "the ids of the failed instance are free", func() error {
		listed, err := g.list(other)
		if err != nil {
			return err
		}
		instances := map[string]bool{}
		for _, entry := range listed {
			instances[entry.instance] = true
		}
		if len(instances) == len(g.instances) {
			return fmt.Errorf("the list has the instances %v", instances)
		}
		return nil
	})
	g.awaitAnswers()
}

// awaitAnswers waits until some more requests have been answered.
func (g *gatewayRun) awaitAnswers() {
	want := g.answered.Load() + 100
	wait.Until(g.t, "requests are answered", func() bool { return g.answered.Load() >= want })
}

// awaitMostDevices waits until the devices have returned, apart from those that the load keeps away.
func (g *gatewayRun) awaitMostDevices() {
	wait.For(g.t, "most devices are listed", func() error {
		listed, err := g.list(0)
		if err == nil && len(listed) < len(g.devices)*4/5 {
			err = fmt.Errorf("the list has %d", len(listed))
		}
		return err
	})
}

// awaitDevices waits until each device has one connection, and the list shows that one.
func (g *gatewayRun) awaitDevices() {
	wait.For(g.t, "all devices are listed", func() error {
		listed, err := g.list(0)
		if err != nil {
			return err
		}
		for _, d := range g.devices {
			if addrs := d.localAddrs(); !slices.Equal(addrs, []string{listed[d.name].addr}) {
				return fmt.Errorf("%s is connected from %v, and listed as %v", d.name, addrs, listed[d.name])
			}
		}
		return nil
	})
}

type gatewayEntry struct{ instance, addr string }

// list returns who is online, by name.
func (g *gatewayRun) list(at int) (map[string]gatewayEntry, error) {
	<-g.listing.C
	status, body := g.call(http.MethodGet, g.instances[at].url, "")
	if status != http.StatusOK {
		return nil, fmt.Errorf("status %d: %s", status, body)
	}
	listed := map[string]gatewayEntry{}
	for line := range strings.Lines(body) {
		name, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		instance, addr, _ := strings.Cut(rest, " ")
		if _, twice := listed[name]; twice {
			g.t.Errorf("%s is listed twice", name)
		}
		listed[name] = gatewayEntry{instance, addr}
	}
	return listed, nil
}

// call returns status 0 and the error's text if no whole answer has come.
func (g *gatewayRun) call(method, url, body string) (status int, answer string) {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	response, err := g.http.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	all, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error()
	}
	return response.StatusCode, string(all)
}

// startLoad visits random devices at a steady rate, however long the visits take. stop waits for them.
func (g *gatewayRun) startLoad() (stop func()) {
	ctx, cancel := context.WithCancel(g.t.Context())
	var callers sync.WaitGroup
	callers.Go(func() {
		ticker := time.NewTicker(gatewayVisitEvery)
		defer ticker.Stop()
		for ; ctx.Err() == nil; <-ticker.C {
			d, random := g.devices[g.random.IntN(len(g.devices))], forkRandom(g.random)
			if d.visited.TryLock() {
				callers.Go(func() {
					defer d.visited.Unlock()
					g.visit(ctx, d, random)
				})
			}
		}
	})
	return func() {
		cancel()
		callers.Wait()
	}
}

// visit sends some commands to a device, which may move or go away meanwhile.
func (g *gatewayRun) visit(ctx context.Context, d *gatewayDevice, random *rand.Rand) {
	away := false
	for range gatewayVisitSize {
		switch n := random.IntN(16); {
		case away && n < 8:
			d.arrive()
			away = false
		case n == 0:
			d.leave()
			away = true
		case n < 4:
			d.move(n == 1)
		}
		d.record(g.send(ctx, d, random))
	}
	if away {
		d.arrive()
	}
}

// send sends a request or a stored command through a random instance. It repeats a stored command with its key
// while the outcome is unknown, and now and then as if the acknowledgement was lost.
func (g *gatewayRun) send(ctx context.Context, d *gatewayDevice, random *rand.Rand) gatewayCommand {
	c := gatewayCommand{text: fmt.Sprint(d.name, ".", len(d.snapshot().commands)), stored: random.IntN(2) == 0, sent: time.Now()}
	post := func(query string) (int, string) {
		return g.call(http.MethodPost, g.pick(random).url+d.name+query, c.text)
	}
	if !c.stored {
		if c.status, c.answer = post(""); c.acknowledged() {
			g.answered.Add(1)
		}
		return c
	}
	key := "?key=" + c.text
	if c.status, c.answer = post(key); c.notBegun() {
		return c
	}
	_ = wait.Within(wait.Patience, wait.True(func() bool { // otherwise the outcome stays unknown
		if !c.acknowledged() {
			if status, answer := post(key); status == http.StatusOK {
				c.status, c.answer = status, answer
			}
		}
		return c.acknowledged() || ctx.Err() != nil
	}))
	if c.acknowledged() && random.IntN(8) == 0 {
		post(key)
	}
	return c
}

// pick seldom chooses a paused instance, or soon all callers would be waiting for it.
func (g *gatewayRun) pick(random *rand.Rand) *gatewayInstance {
	for {
		if in := g.instances[random.IntN(len(g.instances))]; !in.paused.Load() || random.IntN(16) == 0 {
			return in
		}
	}
}

func (g *gatewayRun) allArrived() error {
	for _, d := range g.devices {
		h := d.snapshot()
		for _, c := range h.commands {
			if c.stored && c.acknowledged() && h.ranAt(c.text) < 0 {
				return fmt.Errorf("%s is missing", c.text)
			}
		}
	}
	return nil
}

// check judges the history of each device, and logs the counts.
func (g *gatewayRun) check() {
	const shown, wronged = 5, "devices with a broken promise"
	tally := map[string]int{wronged: 0}
	for _, d := range g.devices {
		h := d.snapshot()
		h.count(tally)
		if broken := h.check(g.pauses); len(broken) > 0 {
			if tally[wronged]++; tally[wronged] <= shown {
				g.t.Errorf("%s\n%s", strings.Join(broken, "\n"), h)
			}
		}
	}
	for _, what := range slices.Sorted(maps.Keys(tally)) {
		g.t.Logf("%7d %s", tally[what], what)
	}
}
