package faults

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// readers are the users that stored messages are for. All of them are members of storedGroup.
var readers = []string{"r0", "r1"}

const storedGroup = "lobby"

// conversations are the part of a workload about stored messages. Senders write to readers and to
// their group. Each reader has several devices. What each device got must be the history.
type conversations struct {
	talking context.Context // ends before the workload's own context
	hush    context.CancelFunc
	senders sync.WaitGroup
	devices []*device
}

// Stored is a message that was to be stored, with its result.
type Stored struct {
	From, To string // To is a user, or storedGroup
	ID       wire.MessageID
	Code     wire.Code
	Why      string // the text of the result
	Seq, At  uint64

	Call, Return time.Duration
}

// device is a client of a reader. It continues behind the last message that it has handled.
type device struct {
	user, name string
	leaves     bool   // the device often leaves, and comes back at another node
	slow       bool   // the device often stops reading for a moment
	void       uint64 // its first position, which is from another store; 0: it has none

	mu     sync.Mutex
	told   bool // that its first position is void
	resets int  // of positions that this store gave out
	run    int  // number of the present client: an earlier one may still hand out a message
	got    []client.Message
}

func address(to string) client.Address {
	if to == storedGroup {
		return client.ToGroup(to)
	}
	return client.ToClient(to)
}

// talk starts n senders, and the devices of the readers.
func (w *Workload) talk(t testing.TB, n int) {
	t.Helper()
	s := &w.conversations
	s.talking, s.hush = context.WithCancel(w.ctx)
	if n == 0 {
		return
	}
	w.c.Await(t, "the readers to join their group", startWait, func(ctx context.Context) error {
		for _, user := range readers {
			c, err := w.c.TryDial(user+"/first", dialWait, w.c.Nodes...)
			if err != nil {
				return err
			}
			err = c.JoinForGood(ctx, storedGroup)
			if closeNow(c); err != nil {
				return err
			}
		}
		return nil
	})
	for _, user := range readers {
		for _, d := range []*device{{name: "stays"}, {name: "leaves", leaves: true}, {name: "slow", slow: true}} {
			if d.user = user; !w.o.sparse || d.name == "stays" {
				w.addDevice(d)
			}
		}
	}
	for i := range n {
		random := rand.New(rand.NewPCG(w.c.Seed, uint64(i)+4000))
		s.senders.Go(func() {
			for run := 0; s.talking.Err() == nil; run++ {
				w.write(fmt.Sprintf("s%d", i), random)
			}
		})
	}
	w.c.awaitStored(t, wire.Stored, w.c.history.now())
	if w.c.backEnd != nil {
		s.senders.Go(w.sendNotices)
	}
	if w.o.chat {
		w.startChat(t)
	}
	// A store of an earlier feature level cannot tell its own positions from others, and tells
	// devices of no deletion.
	if !w.o.sparse && slices.ContainsFunc(w.c.history.stored(), func(m Stored) bool { return m.At > newLife }) {
		w.addDevice(&device{user: readers[0], name: "below", leaves: true, void: newLife})
		w.addDevice(&device{user: readers[1], name: "ahead", leaves: true, void: 1 << 62})
		w.deletions.running.Store(true)
		w.wg.Go(w.deleteAndLeave)
		if w.o.Quotas {
			w.quotas.running.Store(true)
			w.wg.Go(w.fillQuotas)
		}
	}
}

func (w *Workload) addDevice(d *device) {
	s := &w.conversations
	random := rand.New(rand.NewPCG(w.c.Seed, uint64(len(s.devices))+3000))
	s.devices = append(s.devices, d)
	w.wg.Go(func() { w.listen(d, random) })
}

// nodesFrom returns all nodes, beginning with a random one.
func (w *Workload) nodesFrom(random *rand.Rand) (all []*Node) {
	at := random.IntN(len(w.c.Nodes))
	return append(append(all, w.c.Nodes[at:]...), w.c.Nodes[:at]...)
}

// write is one run of a program that sends stored messages.
func (w *Workload) write(name string, random *rand.Rand) {
	s := &w.conversations
	c, err := w.c.TryDial(name, dialWait, w.nodesFrom(random)...)
	if err != nil {
		w.rest(random, 20*time.Millisecond)
		return
	}
	defer closeNow(c)
	for s.talking.Err() == nil && random.IntN(300) > 0 {
		var results sync.WaitGroup
		for range 1 + random.IntN(6) {
			m := Stored{From: name, To: append(readers, storedGroup)[random.IntN(len(readers)+1)]}
			timeout := time.Second
			if random.IntN(3) > 0 {
				timeout = time.Minute // the SDK repeats the message until it is stored
			}
			results.Add(1)
			w.c.store(c, m, strings.Repeat(name, random.IntN(1000)), timeout, func(m Stored) {
				defer results.Done()
				w.c.history.noteStored(m)
			})
		}
		results.Wait()
		pause := 50 * time.Millisecond
		if w.o.sparse {
			pause = time.Second
		}
		w.rest(random, pause)
	}
}

// listen lets a device read until the workload ends.
func (w *Workload) listen(d *device, random *rand.Rand) {
	for w.ctx.Err() == nil {
		c, err := w.dialDevice(d, random)
		if err != nil {
			w.rest(random, 20*time.Millisecond)
			continue
		}
		stay := w.ctx
		if d.leaves {
			var cancel context.CancelFunc
			stay, cancel = context.WithTimeout(w.ctx, time.Duration(random.Int64N(int64(2*time.Second))))
			defer cancel()
		}
		select {
		case <-c.Done():
		case <-stay.Done():
		}
		closeNow(c)
		w.rest(random, 500*time.Millisecond)
	}
}

func (w *Workload) dialDevice(d *device, random *rand.Rand) (*client.Client, error) {
	d.mu.Lock()
	d.run++
	run, since := d.run, d.void
	if n := len(d.got); n > 0 {
		since = d.got[n-1].At
	}
	d.mu.Unlock()
	var addrs []string
	for _, n := range w.nodesFrom(random) {
		addrs = append(addrs, n.ClientTCP)
	}
	buffer, pauses := 0, rand.New(rand.NewPCG(random.Uint64(), 1))
	if d.slow {
		buffer = 4096
	}
	ctx, cancel := context.WithTimeout(w.ctx, dialWait)
	defer cancel()
	return client.Dial(ctx, client.Config{
		Addrs: addrs, Client: d.user + "/" + d.name, DialContext: w.c.dial, ConcurrentDials: true,
		DialTimeout: 500 * time.Millisecond, LoginTimeout: 3 * time.Second,
		BackoffMin: 10 * time.Millisecond, BackoffMax: 200 * time.Millisecond, ReceiveBuffer: buffer,
		Sync: &client.Sync{Since: since, Limit: 1000, OnReset: func() {
			d.mu.Lock()
			defer d.mu.Unlock()
			switch {
			case since == 0 || since != d.void:
				d.resets++
			case d.run == run:
				d.told, d.got = true, nil
			}
		}},
		OnMessage: func(m client.Message) {
			if d.slow && pauses.IntN(100) == 0 {
				w.rest(pauses, time.Second)
			}
			d.mu.Lock()
			defer d.mu.Unlock()
			if d.run == run {
				m.Payload = nil // only the numbers count
				d.got = append(d.got, m)
			}
		},
	})
}

// awaitStored waits until a message that was sent at or after since has a result: wire.Stored, for
// example. It returns the time from since until then.
func (c *Cluster) awaitStored(t testing.TB, result wire.Code, since time.Duration) (took time.Duration) {
	t.Helper()
	c.Await(t, fmt.Sprintf("a message to be %v", result), recoverWait, func(context.Context) error {
		all := c.history.stored()
		i := slices.IndexFunc(all, func(m Stored) bool { return m.Code == result && m.Call >= since })
		if i < 0 {
			return fmt.Errorf("none of %d", len(all))
		}
		took = all[i].Return - since
		return nil
	})
	return took
}

// readBack ends the senders. It compares what they heard with the history at each node, and with
// what each device got.
func (w *Workload) readBack(t testing.TB) (wrong []Violation, operations int) {
	t.Helper()
	s := &w.conversations
	s.hush()
	s.senders.Wait()
	if len(s.devices) == 0 {
		return nil, 0
	}
	wrong = slices.Concat(w.judgeChat(t), w.judgeDeletions(t), w.judgeQuotas(t), w.judgeWebhooks(t))
	sent := w.c.history.stored()
	for _, o := range w.c.outages {
		wrong = append(wrong, violations("database", checkOutage(o, sent))...)
	}
	others := w.deletions.changes.Load() + w.c.changes.Load()
	e := StoredEvidence{Sent: sent, Joins: len(readers), Others: uint64(others), Histories: map[string][]client.Message{}, Devices: map[string][]client.Message{}}
	for _, user := range readers {
		for _, n := range w.c.Nodes {
			if !n.Running() {
				continue
			}
			w.c.Await(t, "the history at "+n.Name, startWait, func(context.Context) (err error) {
				// Await's limit is for one call. These are dozens, and each waits for a majority.
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				// The node's copy may catch up between two pages, so only the second reading counts.
				if _, err = w.historyOf(ctx, user, sent, n); err == nil {
					e.Histories[user+" at "+n.Name], err = w.historyOf(ctx, user, sent, n)
				}
				return err
			})
		}
	}
	// A device may still catch up. It fails the check if it never does.
	_ = awaitErr(recoverWait, func(context.Context) error {
		e.Resets, e.Untold = map[string]int{}, nil
		for _, d := range s.devices {
			name := d.user + "/" + d.name
			d.mu.Lock()
			e.Devices[name], e.Resets[name] = d.got[:len(d.got):len(d.got)], d.resets
			if d.void != 0 && !d.told && len(d.got) > 0 {
				e.Untold = append(e.Untold, name)
			}
			d.mu.Unlock()
		}
		return e.incomplete()
	})
	results := map[wire.Code]int{}
	for _, m := range sent {
		results[m.Code]++
	}
	t.Logf("messages to be stored: %v", results)
	return append(wrong, violations("stored", checkStored(&e))...), len(sent)
}

// historyOf reads all conversations of a user through one node. Its copy may lag behind what
// senders have just heard, so an incomplete history is an error.
func (w *Workload) historyOf(ctx context.Context, user string, sent []Stored, n *Node) (all []client.Message, err error) {
	c, err := w.c.TryDial(user+"/history", dialWait, n)
	if err != nil {
		return nil, err
	}
	defer closeNow(c)
	with, last := map[string]bool{storedGroup: true}, uint64(0)
	for _, m := range sent {
		with[m.From] = true
		if m.Code == wire.Stored && (m.To == user || m.To == storedGroup) {
			last = max(last, m.At)
		}
	}
	for to := range with {
		for before := uint64(0); ; {
			page, err := c.History(ctx, address(to), client.Page{Before: before, Limit: 1000})
			if err != nil {
				return nil, err
			}
			if len(page) == 0 {
				break
			}
			before, all = page[0].Seq, append(all, page...)
		}
	}
	if !slices.ContainsFunc(all, func(m client.Message) bool { return m.At >= last }) && last > 0 {
		return nil, fmt.Errorf("change %d is missing", last)
	}
	return all, nil
}

// Writer waits until a node writes to the stored conversations, and returns that node.
func (c *Cluster) Writer(t testing.TB) (writer *Node) {
	t.Helper()
	c.Await(t, "a writer of stored conversations", startWait, func(ctx context.Context) error {
		for _, n := range c.Nodes {
			if n.Running() && !n.paused && n.shows(ctx, "imroute_history_writes 1") {
				writer = n
				return nil
			}
		}
		return errors.New("no node writes")
	})
	return writer
}

// awaitCopy waits until a node has all stored conversations, if there are any. Before that, the
// loss of another disk could be one too many.
func (n *Node) awaitCopy(t testing.TB) {
	t.Helper()
	if len(n.c.history.stored()) == 0 {
		return
	}
	n.c.Await(t, n.Name+" to have all stored conversations", startWait, func(ctx context.Context) error {
		if !n.shows(ctx, "imroute_history_votes 1") {
			return errors.New("its copy has no vote")
		}
		return nil
	})
}

// shows tells whether the metrics of a node have a line.
func (n *Node) shows(ctx context.Context, line string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.AdminAddr+"/metrics", nil)
	if err != nil {
		return false
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
		if lines.Text() == line {
			return true
		}
	}
	return false
}
