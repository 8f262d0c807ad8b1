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

	"imroute/node/guest"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/wait"
)

const (
	gatewayVisitEvery = 20 * time.Millisecond
	gatewayVisitSize  = 4 // commands
)

func TestExampleGatewayIsShort(t *testing.T) {
	source, err := os.ReadFile("../../../../docs/examples/gateway/main.go")
	if err != nil {
		t.Fatal(err)
	}
	if lines := strings.Count(string(source), "\n"); lines > 146 {
		t.Errorf("the example has %d lines, want at most 146", lines)
	}
	if imports := strings.Count(string(source), `"imroute/`); imports > 3 {
		t.Errorf("the example imports %d of our packages, want at most 3", imports)
	}
}

// Rolling restarts, kill -9 and pauses lose and reorder no acknowledged command, and no device has two sessions.
// Each fault hits every instance in turn, and so the leader too. The flag -size counts devices.
func TestExampleGateway(t *testing.T) {
	g := newGatewayRun(t, buildExample(t, "gateway"), 3, nil)
	g.startAll(0, 1, 2)
	g.connectDevices(sizeOr(300))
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

// gatewayRun is some processes of docs/examples/gateway, with their devices and callers.
type gatewayRun struct {
	t         *testing.T
	program   string
	nodes     []string     // mesh addresses
	observer  *guest.Guest // lists the devices
	readers   sync.WaitGroup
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
	devices        string // their address
	flags, env     []string
	paused         atomic.Bool
	unlisted       atomic.Bool // the load balancer has no such instance
}

const gatewaySecret = "correct horse battery"

// newGatewayRun prepares instances, and starts none. They are guests if there are nodes. Otherwise they are nodes that
// all list the first three.
func newGatewayRun(t *testing.T, program string, instances int, nodes []string) *gatewayRun {
	g := &gatewayRun{
		t: t, program: program, nodes: nodes, random: rand.New(rand.NewPCG(seed.Of(t), 0)), pauses: gatewayPauses{},
		listing: time.NewTicker(time.Second),
		http:    &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 64}},
	}
	t.Cleanup(g.http.CloseIdleConnections)
	var meshes []string
	for range instances {
		meshes = append(meshes, ports.Free(t))
	}
	if nodes == nil {
		g.nodes = meshes[:3]
	}
	for _, mesh := range meshes {
		dir, listen, data := t.TempDir(), ports.Free(t), ""
		if nodes == nil {
			data = filepath.Join(dir, "data")
		}
		in := &gatewayInstance{url: "http://" + listen + "/", log: filepath.Join(dir, "log"), devices: ports.Free(t)}
		in.flags = []string{"-data", data, "-devices", in.devices, "-listen", listen, "-mesh", mesh, "-join", strings.Join(g.nodes, ",")}
		in.env = append(os.Environ(), "IMROUTE_SECRET="+gatewaySecret)
		in.unlisted.Store(true)
		g.instances = append(g.instances, in)
		t.Cleanup(func() {
			if in.Process == nil {
				return
			}
			if in.Kill(); t.Failed() {
				t.Log(in.Report())
			}
		})
	}
	return g
}

// startAll starts instances at the same moment, and gives them to the load balancer when they are ready.
func (g *gatewayRun) startAll(instances ...int) {
	for _, i := range instances {
		g.start(i)
	}
	for _, i := range instances {
		g.awaitReady(i)
		g.instances[i].unlisted.Store(false)
	}
}

func (g *gatewayRun) connectDevices(count int) {
	t := g.t
	var err error
	if g.observer, err = guest.Start(t.Context(), guest.Config{Join: g.nodes, Cluster: "imroute", Secret: gatewaySecret}, nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(g.observer.Close)
	t.Cleanup(g.readers.Wait)
	began := time.Now()
	for i := range count {
		g.devices = append(g.devices, g.newDevice(fmt.Sprint("pump-", i)))
	}
	g.awaitDevices()
	t.Logf("%d devices have connected in %v", count, time.Since(began).Round(time.Second/10))
}

func (g *gatewayRun) newDevice(name string) *gatewayDevice {
	d := &gatewayDevice{name: name, instances: g.instances, readers: &g.readers, random: forkRandom(g.random)}
	g.t.Cleanup(d.leave)
	d.arrive()
	return d
}

// balance returns the number of a random instance that the load balancer has.
func balance(instances []*gatewayInstance, random *rand.Rand) int {
	for {
		if i := random.IntN(len(instances)); !instances[i].unlisted.Load() {
			return i
		}
	}
}

func forkRandom(r *rand.Rand) *rand.Rand { return rand.New(rand.NewPCG(r.Uint64(), 0)) }

func (g *gatewayRun) start(i int) {
	in := g.instances[i]
	cmd := exec.Command(g.program, in.flags...)
	cmd.Env = in.env
	process, err := child.Start(cmd, in.log)
	if err != nil {
		g.t.Fatal(err)
	}
	in.Process = process
}

func (g *gatewayRun) awaitReady(i int) {
	g.awaitProbe(g.instances[i].Process, g.instances[i].url+"readyz")
}

func (g *gatewayRun) awaitProbe(p *child.Process, url string) {
	err := p.Await(g.t.Context(), func() error {
		if status, body := g.call(http.MethodGet, url, ""); status != http.StatusOK {
			return fmt.Errorf("%s: status %d: %s", url, status, body)
		}
		return nil
	})
	if err != nil {
		g.t.Fatal(err)
	}
}

// terminate sends SIGTERM to processes at the same moment, and waits until they have exited with 0.
func (g *gatewayRun) terminate(all ...*child.Process) {
	for _, p := range all {
		if err := p.Terminate(); err != nil {
			g.t.Fatal(err)
		}
	}
	for _, p := range all {
		if wait.Until(g.t, "the process exits", func() bool { return !p.Running() }); p.Err != nil {
			g.t.Errorf("after SIGTERM: %v\n%s", p.Err, p.Report())
		}
	}
}

func (g *gatewayRun) restart(i int) {
	g.terminate(g.instances[i].Process)
	g.startAll(i)
}

func (g *gatewayRun) kill(i int) {
	g.instances[i].Kill()
	g.awaitFailover()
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
	g.awaitFailover()
	if err := resumeProcess(process); err != nil {
		g.t.Fatal(err)
	}
}

// awaitFailover waits until the other instances have freed the ids of one that has failed, and serve without it.
func (g *gatewayRun) awaitFailover() {
	wait.For(g.t, "the ids of the failed instance are free", func() error {
		listed, err := g.list()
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
		listed, err := g.list()
		if err == nil && len(listed) < len(g.devices)*4/5 {
			err = fmt.Errorf("the list has %d", len(listed))
		}
		return err
	})
}

// awaitDevices waits until each device has one connection, and the list shows that one.
func (g *gatewayRun) awaitDevices() {
	wait.For(g.t, "all devices are listed", func() error {
		listed, err := g.list()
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
func (g *gatewayRun) list() (map[string]gatewayEntry, error) {
	<-g.listing.C
	listed := map[string]gatewayEntry{}
	for holder, err := range g.observer.List(g.t.Context(), "device-pump-") {
		if err != nil {
			return nil, err
		}
		name := strings.TrimPrefix(holder.ID, "device-")
		if _, twice := listed[name]; twice {
			g.t.Errorf("%s is listed twice", name)
		}
		listed[name] = gatewayEntry{holder.Instance, holder.Description}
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
		if in := g.instances[balance(g.instances, random)]; !in.paused.Load() || random.IntN(16) == 0 {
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
