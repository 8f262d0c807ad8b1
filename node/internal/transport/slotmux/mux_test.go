package slotmux

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"net"
	"testing"
	"testing/synctest"

	"imroute/mesh/wire"
)

// rig is a Mux whose node the test plays.
type rig struct {
	*Mux
	t      *testing.T
	node   net.Conn
	frames chan *wire.Frame // from the slots
}

func withRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, frames: make(chan *wire.Frame, 100)}
		r.Mux = New(func(context.Context) (net.Conn, error) {
			ours, theirs := net.Pipe()
			r.node = ours
			go func() {
				var f wire.Frame
				for from := wire.NewFrameReader(ours, 0); from.Next(&f) == nil; {
					if f.Slot != 0 || len(f.ToSlots) > 0 {
						r.frames <- f.Clone()
					}
				}
			}()
			return theirs, nil
		})
		defer r.Close()
		test(r)
	})
}

// open returns a slot that has sent its login, and a context that ends with its id.
func (r *rig) open() (*Conn, context.Context) {
	held, lose := context.WithCancel(context.Background())
	c, err := r.Open(r.t.Context(), func(wire.Code) { lose() })
	if err != nil {
		r.t.Fatal(err)
	}
	_, _ = c.Write(wire.AppendFrame(nil, &wire.Frame{Type: wire.TypeLogin}))
	r.expect(wire.TypeLogin, c)
	return c, held
}

func (r *rig) expect(want wire.Type, from *Conn) *wire.Frame {
	r.t.Helper()
	f := <-r.frames
	if f.Type != want || f.Slot != from.number {
		r.t.Fatalf("%v of slot %d, want %v of slot %d", f.Type, f.Slot, want, from.number)
	}
	return f
}

// say returns the number of bytes that the node has written.
func (r *rig) say(f wire.Frame) int {
	n, _ := r.node.Write(wire.AppendFrame(nil, &f))
	synctest.Wait()
	return n
}

func (r *rig) endsWith(c *Conn, code wire.Code) {
	r.t.Helper()
	got, err := io.ReadAll(c)
	if want := wire.AppendFrame(nil, &wire.Frame{Type: wire.TypeKick, Code: code}); err != nil || !bytes.Equal(got, want) {
		r.t.Errorf("slot %d has read %x, %v; want %x", c.number, got, err, want)
	}
}

func TestKicks(t *testing.T) {
	withRig(t, func(r *rig) {
		first, firstHeld := r.open()
		second, secondHeld := r.open()
		r.say(wire.Frame{Type: wire.TypeKick, Slot: first.number, Code: wire.Replaced})
		r.endsWith(first, wire.Replaced)
		if firstHeld.Err() == nil || secondHeld.Err() != nil {
			t.Errorf("after the kick of one slot: %v and %v", firstHeld.Err(), secondHeld.Err())
		}
		r.say(wire.Frame{Type: wire.TypeKick, Code: wire.LeaseLost})
		r.endsWith(second, wire.LeaseLost)
		if _, held := r.open(); secondHeld.Err() == nil || held.Err() != nil {
			t.Errorf("after the kick of the connection: %v, and %v on the next one", secondHeld.Err(), held.Err())
		}
	})
}

func TestClosedSlotHoldsItsIDUntilTheNodeSaysOtherwise(t *testing.T) {
	withRig(t, func(r *rig) {
		c, held := r.open()
		_ = c.Close()
		r.expect(wire.TypeBye, c)
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) || held.Err() != nil {
			t.Errorf("Read: %v; the id: %v", err, held.Err())
		}
		if r.Lose(c.number, wire.Bye); held.Err() == nil {
			t.Error("the id is still held")
		}
	})
}

func TestCreditWaitsForRoom(t *testing.T) {
	withRig(t, func(r *rig) {
		c, _ := r.open()
		hasRoom := false
		c.Throttle(func() bool { return hasRoom })
		written := r.say(wire.Frame{Type: wire.TypeDeliver, Slot: c.number, Payload: make([]byte, Window)})
		_, _ = c.Read(make([]byte, 2*Window))
		if synctest.Wait(); len(r.frames) > 0 {
			t.Errorf("%+v without room", <-r.frames)
		}
		hasRoom = true
		c.Grant()
		if f := r.expect(wire.TypeCredit, c); int(f.Credit) != written {
			t.Errorf("a credit of %d for %d bytes", f.Credit, written)
		}
	})
}

func TestSlowReaderGetsABurstThatNeedsNoCredit(t *testing.T) {
	withRig(t, func(r *rig) {
		c, _ := r.open()
		answer := wire.Frame{Type: wire.TypeDeliver, Slot: c.number, Payload: make([]byte, mostUnread)}
		r.say(answer)
		r.say(wire.Frame{Type: wire.TypeKick, Slot: c.number, Code: wire.Bye})
		if n, err := io.Copy(io.Discard, c); err != nil || n <= mostUnread {
			t.Errorf("%d bytes, %v", n, err)
		}
	})
}

func TestNumbersWrapAround(t *testing.T) {
	withRig(t, func(r *rig) {
		r.open()
		r.last = math.MaxUint32
		if c, _ := r.open(); c.number != 2 {
			t.Errorf("the number is %d", c.number)
		}
	})
}

// Whatever the node writes, the slot ends with the connection, and is told so.
func FuzzNodeBytes(f *testing.F) {
	f.Add(wire.AppendFrame(nil, &wire.Frame{Type: wire.TypeKick, Slot: 1, Code: wire.Bye}))
	f.Add(wire.AppendFrame(nil, &wire.Frame{Type: wire.TypePong, Clock: 7}))
	f.Add([]byte("\x00\x00\x00\x05\x2d\x00\x00\x00\x01"))
	f.Add([]byte("\x00\x00\x00\x00"))
	f.Add([]byte("\xff\xff\xff\xff"))
	f.Fuzz(func(t *testing.T, b []byte) {
		withRig(t, func(r *rig) {
			c, held := r.open()
			_, _ = r.node.Write(b)
			_ = r.node.Close()
			if _, _ = io.ReadAll(c); held.Err() == nil {
				t.Error("the id is still held")
			}
		})
	})
}

func TestBundleIsAcknowledgedTogether(t *testing.T) {
	for _, members := range []int{20, 200} {
		withRig(t, func(r *rig) {
			message := wire.Frame{Type: wire.TypeDeliver, From: "ann", Instance: 7, ID: 1, Payload: []byte("hi")}
			want, ack := wire.AppendFrame(nil, &message), wire.AppendFrame(nil, &wire.Frame{Type: wire.TypeAck, Instance: 7, ID: 1})
			slots := make([]*Conn, members)
			for i := range slots {
				slots[i], _ = r.open()
				message.ToSlots = append(message.ToSlots, slots[i].number)
			}
			r.say(message)
			for _, c := range slots {
				got := make([]byte, len(want))
				if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, want) {
					t.Errorf("slot %d has read %x, %v; want %x", c.number, got, err, want)
				}
				_, _ = c.Write(ack)
			}
			if f := <-r.frames; f.Type != wire.TypeAck || len(f.ToSlots) != members {
				t.Errorf("%v for %d of %d slots", f.Type, len(f.ToSlots), members)
			}
			_, _ = slots[0].Write(ack)
			_ = slots[0].Close()
			if f := <-r.frames; f.Type != wire.TypeAck {
				t.Errorf("%v has overtaken an ack", f.Type)
			}
			r.expect(wire.TypeBye, slots[0])
		})
	}
}
