package faults

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/mqtt/packet"
)

const (
	largeSize   = 500_000
	backlogSize = 1000

	// lineWait limits each wait for a client. The slowest line needs 100 s for its bytes.
	lineWait = 5 * time.Minute

	// midway is a time at which a line of 400 kbit/s is in the middle of a large message.
	midway = 5 * time.Second
)

// lineFaults are those of the lines between clients and nodes. All clients of a fault run at once.
func lineFaults() []Fault {
	o := Options{Timings: DefaultTimings(), Namespaces: true, MQTT: true, prepare: (*Cluster).addCertificate}
	calm := o // so many clients make a small machine busy, and no node may lose its lease over that
	calm.Timings = PatientTimings()
	calm.Timings.Idle = o.Timings.Idle
	return []Fault{
		{Name: "clients' lines: 64 kbit/s, 400 kbit/s, a stall of 20 s, 3 % lost", Options: calm, Skip: needsLines, story: slowLines},
		{Name: "clients' lines: the owner is paused, also inside a large message", Options: o, Skip: needsLines, story: pausedOwners},
	}
}

// largeText returns a text in which no part can go missing or change its place unnoticed.
func largeText(name string) string {
	var b strings.Builder
	for i := 0; b.Len() < largeSize; i++ {
		fmt.Fprintf(&b, "%s %d größe ", name, i)
	}
	return b.String()
}

// nodeFor returns the node that serves a transport. The first node is left for the senders.
func (c *Cluster) nodeFor(tr transport) *Node {
	if tr.secure() {
		return c.Nodes[secureNode]
	}
	return c.Nodes[2]
}

func (c *Cluster) dialSender(t *testing.T, id string) *client.Client {
	t.Helper()
	s, err := client.Dial(t.Context(), client.Config{Addrs: []string{c.Nodes[0].ClientTCP}, Client: id, Timeout: time.Minute})
	must(t, err)
	t.Cleanup(func() { _ = s.Close(t.Context()) }) // the context has ended, so it waits for nothing
	return s
}

// each runs f for all clients at once, and reports its errors.
func each(t *testing.T, clients []*farClient, f func(*farClient) error) {
	t.Helper()
	var wg sync.WaitGroup
	for _, c := range clients {
		wg.Go(func() {
			if err := f(c); err != nil {
				t.Errorf("%s: %v", c.ID, err)
			}
		})
	}
	wg.Wait()
}

// slowLines gives each transport each line twice: one client gets a large message and a backlog, and
// the other one sends a large message. None may lose its connection.
func slowLines(t *testing.T, c *Cluster) (operations int) {
	shapes := []shape{
		{name: "64k", kbits: 64},
		{name: "400k", kbits: 400},
		{name: "stall", kbits: 400, stall: 20 * time.Second},
		{name: "loss", kbits: 400, loss: 3},
	}
	type plan struct {
		errand
		transport
		shape
		line *clientLine
	}
	var plans []plan
	var sessions []*farClient
	kinds := transports(t)
	for _, s := range shapes {
		for _, tr := range kinds {
			name := tr.name + "-" + s.name
			down := errand{ID: "reader/" + name, Group: "backlog", Backlog: true}
			if strings.HasPrefix(tr.name, "mqtt") {
				down.ID = "reader-" + name
				sessions = append(sessions, startFar(t, tr.plain(), c.Nodes[0], loopback{}, down))
			}
			for _, e := range []errand{down, {ID: "writer-" + name, Upload: largeText(name)}} {
				plans = append(plans, plan{e, tr, s, newClientLine(t, c.nodeFor(tr), s)})
			}
		}
	}
	each(t, sessions, func(f *farClient) error {
		defer f.stop()
		return f.awaitUp()
	})
	large, small := c.storeBacklog(t)
	sink := startFar(t, kinds[0], c.Nodes[0], loopback{}, errand{ID: "sink", Group: uploadGroup})
	must(t, sink.awaitUp())

	var wg sync.WaitGroup
	for _, p := range plans {
		f := startFar(t, p.transport, p.line.node, p.line, p.errand)
		err := f.awaitUp() // one login at a time
		wg.Go(func() {
			began := time.Now()
			if err == nil && p.stall > 0 {
				err = f.stall(p.line, p.stall)
			}
			if err == nil && f.Backlog {
				err = f.checkBacklog(large, small)
			} else if err == nil {
				if err = f.awaitText(uploaded); err == nil {
					err = sink.awaitText(f.Upload)
				}
			}
			if err != nil {
				t.Errorf("%s, after %v: %v", f.ID, time.Since(began).Round(time.Second), err)
			} else {
				t.Logf("%s: done after %v", f.ID, time.Since(began).Round(time.Second))
			}
		})
	}
	wg.Wait()
	_, uploads, _ := sink.state()
	if len(uploads) > len(plans)/2 {
		t.Errorf("%d uploads have arrived, and %d were sent", len(uploads), len(plans)/2)
	}
	c.checkJournals(t)
	return len(plans) / 2 * (backlogSize + 2)
}

// storeBacklog stores a large text and then many small ones: for the user "reader", and for the
// persistent MQTT sessions.
func (c *Cluster) storeBacklog(t *testing.T) (large string, small []string) {
	large = largeText("backlog")
	for i := range backlogSize {
		small = append(small, strconv.Itoa(i))
	}
	_, err := c.dialSender(t, "large").Send(t.Context(), "reader", []byte(large), client.Keep())
	must(t, err)
	sender := c.dialSender(t, "small") // a sync brings at most 1,000 messages of one conversation
	for _, text := range small {
		_, err := sender.Send(t.Context(), "reader", []byte(text), client.Keep())
		must(t, err)
	}

	var refused error
	office := &thing{hello: packet.Connect{Version: packet.V5, ClientID: "office", CleanStart: true}}
	office.answered = func(_ *packet.Publish, r packet.Reason) {
		if r.Failed() {
			refused = fmt.Errorf("a publish of the backlog got %v", r)
		}
	}
	_, err = office.connect(t.Context(), c, c.Nodes[0])
	must(t, err)
	defer office.drop()
	for batch := range slices.Chunk(append([]string{large}, small...), 50) {
		for _, text := range batch {
			office.publish(packet.Publish{Topic: "backlog", QoS: 1, Payload: []byte(text)})
		}
		for until := time.Now().Add(lineWait); len(office.flights) > 0; {
			if !office.serve(time.Millisecond) || time.Now().After(until) {
				t.Fatal("the backlog for MQTT was not acknowledged")
			}
		}
	}
	must(t, refused)
	return large, small
}

// stall loses all packets of a line for some time, in the middle of the client's errand.
func (f *farClient) stall(l *clientLine, d time.Duration) error {
	time.Sleep(midway)
	if err := l.lose(100); err != nil {
		return err
	}
	time.Sleep(d)
	if _, texts, _ := f.state(); len(texts) > backlogSize || slices.Contains(texts, uploaded) {
		return errors.New("it was done before its line stalled")
	}
	return l.lose(0)
}

// checkBacklog waits for the backlog, and checks that each text has come once and in order. The large
// one belongs to another conversation, so it may have any place.
func (f *farClient) checkBacklog(large string, small []string) error {
	if err := f.await(func(texts []string) bool { return len(texts) > len(small) }); err != nil {
		return err
	}
	time.Sleep(2 * time.Second) // for repeats, and for an end of the connection that is on its way
	_, texts, ended := f.state()
	i := slices.Index(texts, large)
	if i < 0 {
		return errors.New("the large message is missing or damaged")
	}
	if texts = slices.Concat(texts[:i], texts[i+1:]); !slices.Equal(texts, small) {
		return fmt.Errorf("%d small messages, not once and in order: %.12q", len(texts), texts)
	}
	return ended
}

// checkJournals checks that the nodes have written only under a lease, and not after a successor.
func (c *Cluster) checkJournals(t *testing.T) {
	e, err := c.evidence()
	must(t, err)
	for _, text := range slices.Concat(checkLease(&e), checkOneOwner(&e)) {
		t.Errorf("violation: %s", text)
	}
}

// pausedOwners pauses the node without TLS, and then the one with it.
func pausedOwners(t *testing.T, c *Cluster) (operations int) {
	for _, n := range []*Node{c.Nodes[2], c.Nodes[secureNode]} {
		served := slices.DeleteFunc(transports(t), func(tr transport) bool { return c.nodeFor(tr) != n })
		operations += pausedOwner(t, n, served)
	}
	c.checkJournals(t)
	return operations
}

// pausedOwner pauses a node, and lets successors log in elsewhere. Half of its clients are in the middle
// of a large message. The others have messages waiting in the node's sockets.
//
// The node wakes up cut off from the others, so that only its lease can keep it silent.
func pausedOwner(t *testing.T, n *Node, served []transport) (operations int) {
	c := n.c
	// The kernel goes on sending what it has taken, so it must take only a part of the message.
	must(t, c.Spaces.do(n, "sh", "-c", "echo 4096 16384 65536 >/proc/sys/net/ipv4/tcp_wmem"))
	busy, idle := "busy-"+n.Name, "idle-"+n.Name
	var former, successors []*farClient
	for _, tr := range served {
		for _, group := range []string{busy, idle} {
			line := newClientLine(t, n, shape{kbits: 400})
			former = append(former, startFar(t, tr, n, line, errand{ID: tr.name + "-" + group, Group: group, Yields: true}))
		}
	}
	sender := c.dialSender(t, "sender-"+n.Name)
	send := func(text string, groups ...string) {
		for _, group := range groups {
			_, err := sender.SendTo(t.Context(), client.ToGroup(group), []byte(text), client.WithAck(wire.AckNone))
			must(t, err)
			operations += len(served)
		}
	}
	each(t, former, (*farClient).awaitUp)
	send("before", busy, idle)
	each(t, former, func(f *farClient) error { return f.awaitText("before") })

	send(largeText("paused"), busy)
	send("behind the large one", busy)
	c.Wait(midway / 2)
	n.Pause(t)
	send("during the pause", busy, idle)
	for _, f := range former {
		successors = append(successors, startFar(t, f.plain(), c.Nodes[0], loopback{}, f.errand))
	}
	each(t, successors, (*farClient).awaitUp)
	send("after", busy, idle)
	each(t, successors, func(f *farClient) error { return f.awaitText("after") })

	must(t, c.Spaces.Isolate(n))
	n.Resume(t)
	c.Wait(2 * midway) // enough for the rest of the large message
	must(t, c.Spaces.Heal())
	each(t, former, func(f *farClient) error {
		_ = f.await(func([]string) bool { return false }) // until its connection ends
		_, texts, ended := f.state()
		if len(texts) != 1 {
			return fmt.Errorf("the former owner has delivered %.30q", texts)
		}
		if ended == nil {
			return errors.New("the former owner keeps the connection")
		}
		return nil
	})
	each(t, successors, func(f *farClient) error {
		defer f.stop()
		_, _, ended := f.state()
		return ended
	})
	n.AwaitReady(t)
	return operations
}
