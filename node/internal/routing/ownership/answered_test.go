package ownership

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// tidyHolder is a holder that is fenced as soon as it is closed.
type tidyHolder struct {
	Holder
	id     wire.SessionID
	epoch  wire.Epoch
	closed bool
	fenced chan struct{}
}

func (h *tidyHolder) Client() wire.ClientID   { return wire.ClientID{ID: "alice"} }
func (h *tidyHolder) ID() wire.SessionID      { return h.id }
func (h *tidyHolder) Fenced() <-chan struct{} { return h.fenced }

func (h *tidyHolder) Deliver(*wire.Forward, Receipt, *Cork) (wire.Code, string) {
	return wire.NotOwner, ""
}
func (h *tidyHolder) DeliverMulticast(*Multicast) wire.Code { return wire.NotOwner }

func (h *tidyHolder) Open(e wire.Epoch) {
	if !h.closed {
		h.epoch = e
	}
}

func (h *tidyHolder) Close(wire.Code, string) {
	if !h.closed {
		h.closed = true
		close(h.fenced)
	}
}

// TestAnswered runs every small batch of testdata/answered.txt, which has its own explanation. The
// model check reaches the same results by its own steps.
func TestAnswered(t *testing.T) {
	f, err := os.Open("testdata/answered.txt")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	cases := 0
	for lines := bufio.NewScanner(f); lines.Scan(); {
		input, want, ok := strings.Cut(lines.Text(), ":")
		if !ok || strings.HasPrefix(input, "#") {
			continue
		}
		var open bool
		var revoke, end int
		var batch string
		if _, err := fmt.Sscanf(input, "open=%t revoke=%d end=%d batch=%s", &open, &revoke, &end, &batch); err != nil {
			t.Fatalf("%s: %v", input, err)
		}
		if got := answerBatch(open, revoke, end, batch); got != want {
			t.Fatalf("%s ends as%s, want%s", input, got, want)
		}
		cases++
	}
	if cases < 100 {
		t.Errorf("only %d batches were found", cases)
	}
}

func answerBatch(open bool, revoke, end int, batch string) string {
	o := &Owner{cfg: Config{Node: 1, Log: slog.New(slog.DiscardHandler), Lease: NewLease(2, 1)}}
	l := o.newIncarnation(context.Background(), 1)
	defer l.end(errEnded)
	alice := wire.ClientID{ID: "alice"}
	all := make([]*tidyHolder, 3)
	for i := range all {
		all[i] = &tidyHolder{id: wire.SessionID{Instance: 1, Attempt: uint64(i + 1)}, fenced: make(chan struct{})}
	}
	if open {
		l.entries.change(alice, func(c *Entry[Holder]) { c.Begin(all[0]); c.Learn(all[0], 1) })
		all[0].Open(1)
	}
	var ops []operation
	r := raftfsm.Result{Code: wire.OK}
	epoch := wire.Epoch(1)
	for i, outcome := range batch {
		res := raftfsm.OpResult{Code: raftfsm.OpHeld, Epoch: 1, Node: 2}
		switch outcome {
		case '-':
			continue
		case 'o':
			epoch++
			res = raftfsm.OpResult{Code: raftfsm.OpOK, Epoch: epoch, Node: 1}
		}
		l.entries.change(alice, func(c *Entry[Holder]) { c.Begin(all[i]) })
		ops = append(ops, operation{
			Kind: raftfsm.Register, Client: alice, Session: all[i].id, holder: all[i], answer: make(chan answer, 1),
		})
		r.Ops = append(r.Ops, res)
	}
	l.proposer.inflight = 1
	if revoke != 0 {
		if h := l.revoke(&wire.RevokeRequest{Client: alice, Epoch: wire.Epoch(revoke)}, true); h != nil {
			h.Close(wire.Replaced, "")
		}
	}
	if end != 0 {
		all[end-1].Close(wire.ConnectionLost, "")
		l.Release(all[end-1])
	}
	l.answered(ops, r)
	l.wg.Wait()

	var out strings.Builder
	for _, h := range all {
		fmt.Fprintf(&out, " %d", h.epoch)
		if h.closed {
			out.WriteString("x")
		}
		if l.Current(alice) == h {
			out.WriteString("!")
		}
	}
	slices.SortFunc(l.proposer.queue, func(a, b operation) int { return cmp.Compare(a.Epoch, b.Epoch) })
	for _, op := range l.proposer.queue {
		fmt.Fprintf(&out, " -%d", op.Epoch)
	}
	return out.String()
}

func (*tidyHolder) Age() time.Duration { return 0 }
func (*tidyHolder) Role() wire.Role    { return wire.OfAnybody }

func (*tidyHolder) Describe(*wire.ProbeReply) {}
func (*tidyHolder) Abandoned() bool           { return false }
func (*tidyHolder) Relay() uint64             { return 0 }
func (*tidyHolder) LacksInstanceID() bool     { return false }
func (*tidyHolder) InBackground() bool        { return false }
func (*tidyHolder) HandsOver() bool           { return false }
func (*tidyHolder) CloseCode() wire.Code      { return wire.None }

func (*tidyHolder) LoginAge() (time.Duration, bool) { return 0, false }
func (*tidyHolder) LoginWait() time.Duration        { return time.Hour }
func (*tidyHolder) Wanted(time.Duration)            {}
func (*tidyHolder) HandOver(context.Context)        {}
