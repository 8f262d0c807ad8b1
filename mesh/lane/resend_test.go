package lane

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"

	"imroute/mesh/wire"
)

// evenResender keeps the messages with even counters, and sends another message for each one that is lost.
type evenResender struct{ *recorder }

func (evenResender) Resend(_ *Session, m *wire.Forward, _ bool) bool { return m.Counter%2 == 0 }

func (r evenResender) Lost(s *Session, _ uint64, m *wire.Forward, _ bool) {
	_, _ = s.Send(forward(100+m.Counter, 0), nil) // what arrives is checked
}

func TestResend(t *testing.T) {
	for name, c := range map[string]struct {
		process uint64
		want    []uint64
	}{
		"new process":  {2, []uint64{4, 6, 103, 105}},
		"same process": {1, []uint64{103, 104, 105, 106}},
	} {
		t.Run(name, func(t *testing.T) {
			sender := evenResender{newRecorder()}
			a := newSession(t, sender, nil)
			send := func(ids ...uint64) {
				for _, id := range ids {
					if _, err := a.Send(forward(id, maxChunkBytes/2), nil); err != nil {
						t.Fatal(err)
					}
				}
			}
			// meet gives a new session all messages up to a number.
			meet := func(process, last uint64) (got []uint64) {
				receiver := newRecorder()
				b := newSession(t, receiver, nil)
				ctx, cancel := context.WithCancel(t.Context())
				ca, cb := net.Pipe()
				var wg sync.WaitGroup
				wg.Go(func() { _ = a.AttachProcess(ctx, ca, true, process) })
				wg.Go(func() { _ = b.Attach(ctx, cb, false) })
				sender.awaitAcked(t, last)
				cancel()
				wg.Wait()
				if damaged := receiver.only("damaged"); len(damaged) > 0 {
					t.Errorf("damaged: %v", damaged)
				}
				for _, e := range receiver.only("message") {
					got = append(got, e.id)
				}
				return got
			}
			send(1, 2)
			meet(1, 2)
			send(3, 4, 5, 6)
			if got := meet(c.process, 10); !slices.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestResentMessageIsNotSettled(t *testing.T) {
	a := newSession(t, evenResender{newRecorder()}, nil)
	seq, err := a.Send(forward(2, 0), nil)
	if err != nil {
		t.Fatal(err)
	}
	a.lose(true)
	if a.Settled() >= seq {
		t.Error("the message is settled while it waits for the new process")
	}
	_ = a.Close()
	if a.Settled() < seq {
		t.Error("the message is not settled after its loss")
	}
}
