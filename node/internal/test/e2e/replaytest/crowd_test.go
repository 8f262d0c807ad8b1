package replaytest

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// metric returns a value without labels of one node.
func (r *rig) metric(n *node.Node, name string) float64 {
	r.T.Helper()
	answer, err := r.HTTP().Get("http://" + n.Addrs().Admin + "/metrics")
	r.Must(err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	r.Must(err)
	_, rest, _ := strings.Cut(string(text), "\nimroute_"+name+" ")
	line, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(line, 64)
	r.Must(err)
	return value
}

// Each client reads its replay before the next one returns, or none reads until all are back.
func TestCrowdSharesItsReplay(t *testing.T) {
	const clients, messages, size = 24, 40, 50_000
	for _, together := range []bool{false, true} {
		t.Run(fmt.Sprint("together=", together), func(t *testing.T) {
			three(t, func(t *testing.T, r *rig) {
				tickets := r.miss(clients, messages, size)
				var unread []*testcluster.Raw
				for i, ticket := range tickets {
					unread = append(unread, r.rawReturn(i, 1+i%2, 2, wire.Frame{Ticket: ticket}))
					time.Sleep(600 * time.Millisecond)
					for _, n := range r.Nodes {
						if used := r.metric(n, "replay_bytes"); used > messages*size*1.1 {
							t.Fatalf("%s has %.0f bytes for %d clients", n.Name(), used, i+1)
						}
					}
					for ; len(unread) > 0 && (!together || i == clients-1); unread = unread[1:] {
						wantReplay(t, unread[0], messages)
					}
				}
			}, func(cfg *node.Config) { cfg.ResumeMemory = 4 << 20 })
		})
	}
}

func TestStalledSlotGivesItsReplayUp(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		ticket, next := r.miss(1, 10, 50_000)[0], r.Nodes[2]
		holder := r.RawLoginFrame(next, &wire.Frame{Type: wire.TypeLogin, Client: "holder", Instance: 8, Attempt: 1, Version: 1, Slots: 1})
		holder.Want(wire.TypeWelcome)
		r.Must(holder.Conn.SetDeadline(time.Time{}))
		holder.Write(&wire.Frame{
			Type: wire.TypeLogin, Slot: 1, Client: "m0", Instance: 8, Attempt: 2, Version: 1, Resume: 1, Groups: []string{"room"}, Credit: 1,
		})
		holder.Write(&wire.Frame{Type: wire.TypeResume, Slot: 1, Ticket: ticket})
		holder.Want(wire.TypeResume)
		for range 35 { // of virtual time
			time.Sleep(2 * time.Second)
			holder.Write(&wire.Frame{Type: wire.TypePing})
			holder.Want(wire.TypePong)
		}
		if used, gaps := r.metric(next, "replay_bytes"), r.metric(next, "gaps_total"); used != 0 || gaps != 1 {
			t.Errorf("%.0f bytes are used, and %.0f gaps were reported", used, gaps)
		}
	})
}

// miss lets members of the room leave n2 and miss messages whose payloads count from 0. It returns their tickets.
func (r *rig) miss(clients, messages, size int) (tickets []string) {
	ann := r.app(r.config("ann", 0, false))
	for i := range clients {
		c := r.rawReturn(i, 1, 1, wire.Frame{})
		tickets = append(tickets, c.Want(wire.TypeResume).Ticket)
		r.Must(c.Conn.Close())
	}
	time.Sleep(time.Second)
	for i := range messages {
		ann.say(room, fmt.Sprint(i, strings.Repeat(" ", size)))
	}
	return tickets
}

// rawReturn logs the i-th member of the room in with resume, and sends its request.
func (r *rig) rawReturn(i, at int, attempt uint64, request wire.Frame) *testcluster.Raw {
	r.T.Helper()
	c := r.RawLoginFrame(r.Nodes[at], &wire.Frame{
		Type: wire.TypeLogin, Client: fmt.Sprint("m", i), Instance: 8, Attempt: attempt, Version: 1, Resume: 1, Groups: []string{"room"},
	})
	c.Want(wire.TypeWelcome)
	request.Type = wire.TypeResume
	c.Write(&request)
	return c
}

// wantReplay reads a ticket without a gap, and messages whose payloads count from 0.
func wantReplay(t *testing.T, c *testcluster.Raw, messages int) {
	t.Helper()
	if c.Want(wire.TypeResume).Gap != 0 {
		t.Fatal("the client is told of a gap")
	}
	for i := range messages {
		if got := strings.TrimSpace(string(c.Want(wire.TypeDeliver).Payload)); got != strconv.Itoa(i) {
			t.Fatalf("message %q is in the place of %d", got, i)
		}
	}
}

// The slots return over 400 ms, and so in many fetches, while the room goes on.
func TestReplaysToSlotsAreBundled(t *testing.T) {
	three(t, func(t *testing.T, r *rig) {
		if copies := r.replayToSlots(100, 10); copies != 1 {
			t.Errorf("a message has crossed the connection %d times", copies)
		}
	})
}

// replayToSlots lets a holder's slots miss messages, and returns how often the most frequent one is written.
func (r *rig) replayToSlots(slots, messages int) (copies int) {
	ann, tickets := r.app(r.config("ann", 0, false)), make([]string, slots+1)
	var holder *testcluster.Raw
	logIn := func(attempt uint64) {
		holder = r.RawLoginFrame(r.Nodes[attempt], &wire.Frame{
			Type: wire.TypeLogin, Client: fmt.Sprint("holder", attempt), Instance: 8, Attempt: 1, Version: 1, Slots: 1, Bundles: 1,
		})
		holder.Want(wire.TypeWelcome)
		for slot := uint32(1); slot <= uint32(slots); slot++ {
			holder.Write(&wire.Frame{
				Type: wire.TypeLogin, Slot: slot, Client: fmt.Sprint("m", slot), Instance: 8, Attempt: attempt, Version: 1,
				Resume: 1, Groups: []string{"room"},
			})
			holder.Write(&wire.Frame{Type: wire.TypeResume, Slot: slot, Ticket: tickets[slot]})
			time.Sleep(400 * time.Millisecond / time.Duration(slots))
		}
	}
	logIn(1)
	for range slots {
		f := holder.Want(wire.TypeResume)
		tickets[f.Slot] = f.Ticket
	}
	r.Must(holder.Conn.Close())
	time.Sleep(time.Second)
	for i := range messages {
		ann.say(room, strconv.Itoa(i))
	}
	defer every(10*time.Millisecond, func() { _, _ = ann.SendTo(r.Ctx, room, nil, client.WithAck(wire.AckNone)) })()
	logIn(2)
	frames := map[string]int{}
	for got := 0; got < slots*messages; {
		if f := holder.Want(wire.TypeDeliver); len(f.Payload) > 0 {
			frames[string(f.Payload)]++
			got, copies = got+max(len(f.ToSlots), 1), max(copies, frames[string(f.Payload)])
		}
	}
	return copies
}
