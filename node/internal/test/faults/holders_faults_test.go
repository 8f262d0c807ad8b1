package faults

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/kit/child"
)

const (
	holderProcesses = 3
	holderIDs       = 6               // users, and as many rooms
	beyondSlotLease = 5 * time.Second // of a fenced connection
)

// holderFaults strike servers in Node.js that hold ids in slots, or their nodes. The usual checkers judge the
// messages to those ids.
func holderFaults() (all []Fault) {
	// The history has a message once its handler begins. With the default ack, delivered only says that the holder has
	// it, so a fault that ends ids may take their backlog with them.
	add := func(name string, endsIDs bool, strike func(t *testing.T, h *holders, victim int)) {
		all = append(all, Fault{
			Name: "holders with slots: " + name, Skip: needsNodeJS, Options: Options{Timings: CalmTimings()},
			story: func(t *testing.T, c *Cluster) int { return holdersStory(t, c, endsIDs, strike) },
		})
	}
	add("kill -9 a holder", true, func(t *testing.T, h *holders, victim int) {
		h.running[victim].stop()
		h.start(t, victim)
	})
	for _, d := range []time.Duration{time.Second, beyondSlotLease} {
		endsIDs := d == beyondSlotLease
		add(fmt.Sprint("SIGSTOP a holder, ", d), endsIDs, func(t *testing.T, h *holders, victim int) { h.pause(t, victim, d) })
		add(fmt.Sprint("a holder cut off, ", d), endsIDs, func(t *testing.T, h *holders, victim int) { h.cut(t, victim, d) })
	}
	add("kill -9 a node", true, func(t *testing.T, h *holders, victim int) {
		h.c.Nodes[victim].Kill(t)
		h.awaitServed(t)
		h.c.Nodes[victim].comeBack(t)
	})
	add("stop a node, start it again", false, func(t *testing.T, h *holders, victim int) { stopAndStart(h.c.Nodes[victim], t) })
	return all
}

func needsNodeJS() string {
	if _, err := exec.LookPath("node"); err != nil {
		return "Node.js is not installed"
	}
	return ""
}

func holdersStory(t *testing.T, c *Cluster, endsIDs bool, strike func(*testing.T, *holders, int)) (operations int) {
	w := c.Load(t, LoadOptions{Clients: 3, Calm: true, Pause: 200 * time.Millisecond, withoutReceipts: endsIDs})
	h := &holders{c: c, sdks: map[holdOf]int{}}
	for i := range holderIDs {
		h.ids = append(h.ids, fmt.Sprint("user-", i), fmt.Sprint("room-", i))
	}
	for i := range holderProcesses {
		h.start(t, i)
		w.wg.Go(func() { h.call(w, i) })
	}
	for victim := range 2 {
		h.awaitServed(t)
		strike(t, h, victim)
	}
	h.awaitServed(t)
	operations = w.Finish(t).Operations
	for _, p := range h.running {
		p.stop()
	}
	for _, text := range checkFencedSlots(h.events) {
		t.Errorf("violation (seed %d): %s", c.Seed, text)
	}
	return operations + len(h.events)
}

// holders are the processes of testdata/holder.mjs.
type holders struct {
	c       *Cluster
	ids     []string
	running [holderProcesses]*holderProcess

	mu     sync.Mutex
	events []holderEvent
	sdks   map[holdOf]int // the number in the history
}

type holderProcess struct {
	cmd  *exec.Cmd
	in   io.Writer
	stop func() // kills it, and waits for its last report

	paused bool // at any time of its life
}

// holdOf names one call of hold, or one start of a room.
type holdOf struct {
	process *holderProcess
	hold    int
}

// holderEvent is a report of a holder: a room's open, finish or lost, or the begin of any id's handler.
type holderEvent struct {
	process *holderProcess

	Event, ID, From   string
	Hold              int
	At                int64  `json:",string"`
	Epoch             uint64 `json:",string"`
	Instance, Counter uint64 `json:",string"`
}

// start runs a holder that prefers node i.
func (h *holders) start(t *testing.T, i int) {
	args := []string{"--no-warnings", "testdata/holder.mjs", fmt.Sprint(holderIDs), fmt.Sprint(2 * i)}
	for k := range h.c.Nodes {
		args = append(args, h.c.Nodes[(i+k)%len(h.c.Nodes)].ClientWS)
	}
	p := &holderProcess{cmd: exec.Command("node", args...)}
	p.cmd.Stderr, p.cmd.SysProcAttr = t.Output(), child.Attr()
	in, err1 := p.cmd.StdinPipe()
	out, err2 := p.cmd.StdoutPipe()
	if err := errors.Join(err1, err2, p.cmd.Start()); err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			e := holderEvent{process: p}
			if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
				t.Errorf("a holder wrote %q: %v", lines.Text(), err)
			}
			h.note(e)
		}
	})
	p.in, p.stop = in, sync.OnceFunc(func() {
		_ = p.cmd.Process.Kill() // Wait shows whether it had exited
		reading.Wait()
		if _ = p.cmd.Wait(); p.cmd.ProcessState.Exited() {
			t.Errorf("a holder has exited: %v", p.cmd.ProcessState)
		}
	})
	t.Cleanup(p.stop)
	h.running[i] = p
}

func (h *holders) note(e holderEvent) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.events = append(h.events, e)
	if e.Event != "begin" {
		return
	}
	of := holdOf{e.process, e.Hold}
	if _, known := h.sdks[of]; !known {
		h.sdks[of] = h.c.history.newSDK(e.ID).Number
	}
	h.c.history.note(func(s *Snapshot, now time.Duration) {
		id := wire.MessageID{Instance: e.Instance, Counter: e.Counter}
		s.Received = append(s.Received, Received{SDK: h.sdks[of], To: e.ID, From: e.From, ID: id, Epoch: wire.Epoch(e.Epoch), At: now})
	})
}

func (h *holders) pause(t *testing.T, i int, d time.Duration) {
	p := h.running[i]
	p.paused = true
	err := pauseProcess(p.cmd.Process)
	h.c.Wait(d)
	if err = errors.Join(err, resumeProcess(p.cmd.Process)); err != nil {
		t.Fatal(err)
	}
}

func (h *holders) cut(t *testing.T, i int, d time.Duration) {
	_, err1 := fmt.Fprintln(h.running[i].in, "cut")
	h.c.Wait(d)
	_, err2 := fmt.Fprintln(h.running[i].in, "heal")
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
}

// call sends bursts to the held ids until the workload ends. A burst leaves a backlog for the next fault.
func (h *holders) call(w *Workload, i int) {
	a := &actor{w: w, name: fmt.Sprint("caller", i), random: rand.New(rand.NewPCG(h.c.Seed, uint64(i)+3000)), home: i}
	defer a.leave()
	for ; w.ctx.Err() == nil; w.rest(a.random, 50*time.Millisecond) {
		to := h.ids[a.random.IntN(len(h.ids))]
		for n := a.random.IntN(8); n >= 0 && a.loggedIn(true); n-- {
			_ = a.post(to, wire.AckMode(a.random.IntN(3)), w.o.Timeout, func(client.Result) {}) // the history has its outcome
		}
	}
	h.awaitBacklogs(a)
}

// awaitBacklogs returns when the handlers have had the earlier messages of a caller, which precede these.
func (h *holders) awaitBacklogs(a *actor) {
	if a.now == nil {
		return
	}
	results := make(chan client.Result, len(h.ids))
	for _, id := range h.ids {
		if a.post(id, wire.AckClient, a.w.o.Timeout, func(r client.Result) { results <- r }) != nil {
			results <- client.Result{}
		}
	}
	for range h.ids {
		<-results
	}
}

// awaitServed waits until a handler of each id has begun from now on.
func (h *holders) awaitServed(t *testing.T) {
	h.mu.Lock()
	from := len(h.events)
	h.mu.Unlock()
	h.c.Await(t, "a handler of every held id", recoverWait, func(context.Context) error {
		h.mu.Lock()
		defer h.mu.Unlock()
		missing := slices.DeleteFunc(slices.Clone(h.ids), func(id string) bool {
			return slices.ContainsFunc(h.events[from:], func(e holderEvent) bool { return e.ID == id && e.Event == "begin" })
		})
		if len(missing) > 0 {
			return fmt.Errorf("not reached yet: %s", strings.Join(missing, " "))
		}
		return nil
	})
}

// checkFencedSlots (G2): a room does nothing after its successor has opened, and has been told of its loss by
// then. A paused process learns of its losses late, and may begin the one handler whose check preceded the pause.
func checkFencedSlots(events []holderEvent) (wrong []string) {
	events = slices.SortedFunc(slices.Values(events), func(a, b holderEvent) int { return cmp.Compare(a.At, b.At) })
	latest := map[string]uint64{}
	excused := map[*holderProcess]bool{}
	for _, e := range events {
		switch {
		case !strings.HasPrefix(e.ID, "room-"):
		case e.Epoch >= latest[e.ID]:
			latest[e.ID] = e.Epoch
		case e.process.paused && e.Event == "lost":
		case e.process.paused && !excused[e.process]:
			excused[e.process] = true
		default:
			wrong = append(wrong, fmt.Sprintf("%s: %s under epoch %d after epoch %d had opened", e.ID, e.Event, e.Epoch, latest[e.ID]))
		}
	}
	return wrong
}

func TestCheckFencedSlots(t *testing.T) {
	steady, paused := &holderProcess{}, &holderProcess{paused: true}
	for _, c := range []struct {
		former *holderProcess
		late   []string
		wrong  int
	}{
		{steady, nil, 0},
		{steady, []string{"begin", "finish", "lost"}, 3},
		{paused, []string{"begin", "lost"}, 0},
		{paused, []string{"begin", "begin"}, 1},
	} {
		events := []holderEvent{{process: steady, Event: "open", ID: "room-1", Epoch: 2, At: 2}, {process: c.former, Event: "open", ID: "room-1", Epoch: 1, At: 1}}
		for _, event := range c.late {
			events = append(events, holderEvent{process: c.former, Event: event, ID: "room-1", Epoch: 1, At: 3})
		}
		if wrong := checkFencedSlots(events); len(wrong) != c.wrong {
			t.Errorf("%v, paused: %v: got %q, want %d complaints", c.late, c.former.paused, wrong, c.wrong)
		}
	}
}
