package gateway

import (
	"crypto/tls"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/tier"
)

// fill delivers messages until the client's socket and the session's queue are full. fill
// returns the last accepted counter.
func fill(t *testing.T, s *Session, rc *receipts, ack wire.AckMode) uint64 {
	t.Helper()
	payload := strings.Repeat("x", 8<<10)
	next := uint64(1)
	for stuck := 0; stuck < 50; {
		if s.deliverCode(message(next, ack, payload), rc, nil) == wire.None {
			next++
			stuck = 0
			continue
		}
		stuck++
		<-time.After(time.Millisecond) // distinguishes a blocked writer from a slow one
	}
	return next - 1
}

// drown continues to deliver until s has ended, because the kernel may accept more than fill
// expected.
func drown(s *Session, next uint64) {
	for payload := strings.Repeat("x", 8<<10); ; next++ {
		s.deliverCode(message(next, wire.AckNone, payload), &receipts{}, nil)
		if s.gone() {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// TestFenceBlockedWriter: the client does not read, so a full socket blocks the writer.
func TestFenceBlockedWriter(t *testing.T) {
	both(t, nil, fenceBlockedWriter)
	t.Run("tls", func(t *testing.T) {
		cert := selfSigned(t)
		r := newRig(t, func(c *Config, _ *fakeNode) { c.TLS = &tls.Config{Certificates: []tls.Certificate{cert}} })
		r.tls = &tls.Config{InsecureSkipVerify: true}
		fenceBlockedWriter(t, r, func() client { return r.dial() })
	})
}

func fenceBlockedWriter(t *testing.T, r *rig, dial func() client) {
	c := dial()
	s := r.login(c, "bob")
	var rc receipts
	last := fill(t, s, &rc, wire.AckOwner)
	rc.wait(t, 1, wire.Delivered)
	last = topUp(s, &rc, last+1) - 1 // a slow writer may have made room since
	begun := time.Now()
	s.Close(wire.Superseded, "")
	<-s.Fenced()
	if d := time.Since(begun); d > 8*time.Second { // WriteTimeout would end the write after 40 seconds
		t.Errorf("fencing took %v", d)
	}
	// Every message has a result now. The order is: delivered messages, messages in the broken
	// write, unwritten messages.
	if n, twice := rc.count(); n != int(last) || twice != 0 {
		t.Fatalf("%d receipts for %d messages, %d twice", n, last, twice)
	}
	stage := wire.Delivered
	counts := map[wire.Code]uint64{}
	for i := uint64(1); i <= last; i++ {
		code := rc.of(i)
		counts[code]++
		if code == stage {
			continue
		}
		if code < stage && code != wire.NotOwner || stage == wire.NotOwner {
			t.Fatalf("message %d is %v after %v", i, code, stage)
		}
		stage = code
	}
	if counts[wire.Delivered] == 0 || counts[wire.NotOwner] == 0 || counts[wire.Unknown]+counts[wire.Delivered]+counts[wire.NotOwner] != last {
		t.Errorf("receipts %v", counts)
	}
	// The client now reads the rest, which must contain no message with the result NotOwner.
	got := uint64(0)
	for {
		var f wire.Frame
		if c.recv(&f) != nil {
			break
		}
		if f.Type == wire.TypeDeliver {
			got = f.ID
		}
	}
	if got > last-counts[wire.NotOwner] {
		t.Errorf("client got %d, but only %d left", got, last-counts[wire.NotOwner])
	}
	<-s.Done()
}

func TestSlowReader(t *testing.T) {
	tier.Long(t, "waits in real time")
	both(t, func(c *Config, _ *fakeNode) { c.writeTimeout = 3 * time.Second }, func(t *testing.T, r *rig, dial func() client) {
		c, other := dial(), dial()
		s := r.login(c, "bob")
		o := r.login(other, "carol")
		var rc receipts
		last := fill(t, s, &rc, wire.AckNone)
		s.mu.Lock()
		if s.writer.dlv.cost > s.g.cfg.queueMost {
			t.Errorf("queue holds %d bytes after %d messages, bound %d", s.writer.dlv.cost, last, s.g.cfg.queueMost)
		}
		s.mu.Unlock()
		o.deliverCode(message(1, wire.AckOwner, "x"), &rc, nil) // other sessions are not delayed
		expect(t, other, wire.TypeDeliver)
		rc.wait(t, 1, wire.Delivered)
		drown(s, last)
		if n := r.Stats().Closes.Read()[wire.SlowReader]; n != 1 {
			t.Errorf("closes %v", r.Stats().Closes.Read())
		}
	})
}

// TestSlowReaderResults: a client that sends without reading its results.
func TestSlowReaderResults(t *testing.T) {
	r := newRig(t, func(c *Config, n *fakeNode) {
		c.writeTimeout = time.Minute
		c.queueBytes, c.queueMost = 16<<10, 16<<10
		n.send = func(s *Session, f *wire.Frame) {
			for range 1000 {
				s.Result(f.ID, wire.Unavailable, "n2", strings.Repeat("why ", 250))
			}
		}
	})
	c := r.dial()
	s := r.login(c, "bob")
	go func() {
		b := wire.AppendFrame(nil, &wire.Frame{Type: wire.TypeSend, To: "x", ID: 1})
		for {
			if _, err := c.nc.Write(b); err != nil {
				return
			}
		}
	}()
	<-s.Done()
	if n := r.Stats().Closes.Read()[wire.SlowReader]; n != 1 {
		t.Errorf("closes %v", r.Stats().Closes.Read())
	}
}

func TestLeaseOff(t *testing.T) {
	both(t, nil, func(t *testing.T, r *rig, dial func() client) {
		c := dial()
		s := r.login(c, "bob")
		r.node.mayNot.Store(true)
		var rc receipts
		for i := uint64(1); i <= 3; i++ {
			m := message(i, wire.AckOwner, "x")
			if i == 2 {
				m.LeftMS = 30
			}
			if code := s.deliverCode(m, &rc, nil); code != wire.None {
				t.Fatal(code)
			}
		}
		rc.wait(t, 2, wire.Timeout) // the time-out passes in the queue
		s.Result(9, wire.Offline, "", "")
		expect(t, c, wire.TypeResult) // results are still sent
		c.send(&wire.Frame{Type: wire.TypePing})
		expect(t, c, wire.TypePong)
		if n, _ := rc.count(); n != 1 {
			t.Errorf("%d receipts without a lease", n)
		}
		r.node.mayNot.Store(false) // the next tick detects this, even without a call of Wake
		for _, want := range []uint64{1, 3} {
			if f := expect(t, c, wire.TypeDeliver); f.ID != want {
				t.Fatalf("got %d, want %d", f.ID, want)
			}
			rc.wait(t, want, wire.Delivered)
		}
		r.node.mayNot.Store(true)
		s.deliverCode(message(4, wire.AckOwner, "x"), &rc, nil)
		s.deliverCode(message(5, wire.AckNone, "x"), &rc, nil)
		s.Close(wire.LeaseLost, "")
		<-s.Fenced()
		if rc.of(4) != wire.NotOwner { // reported before the fence opened
			t.Errorf("never written: %v", rc.of(4))
		}
		if f := expectKick(t, c, wire.LeaseLost); len(f.Addrs) != 1 {
			t.Errorf("told to go elsewhere without an address: %+v", f)
		}
	})
}

// TestLeaseLostDuringWrite: the lease holds before a write and is lost during the write.
func TestLeaseLostDuringWrite(t *testing.T) {
	r := newRig(t, nil)
	c := r.dial()
	s := r.login(c, "bob")
	start := r.node.mayCount.Load()
	first := func(n int64) bool { return n == start+1 }
	r.node.mayHook.Store(&first)
	var rc receipts
	s.deliverCode(message(1, wire.AckOwner, "x"), &rc, nil)
	expect(t, c, wire.TypeDeliver)
	rc.wait(t, 1, wire.Unknown)
	yes := func(int64) bool { return true }
	r.node.mayHook.Store(&yes)
	s.deliverCode(message(2, wire.AckClient, "x"), &rc, nil)
	expect(t, c, wire.TypeDeliver)
	no := func(int64) bool { return false }
	r.node.mayHook.Store(&no)
	c.send(&wire.Frame{Type: wire.TypeAck, Instance: 7, ID: 2})
	rc.wait(t, 2, wire.Unknown)
}

// TestCloseAnywhere runs deliveries, closes and disconnects at the same time. Each accepted
// message gets exactly one receipt, and no receipt follows Fenced.
func TestCloseAnywhere(t *testing.T) {
	r := newRig(t, nil)
	for round := range 60 {
		c := r.dial()
		s := r.login(c, "bob")
		var rc receipts
		var wg sync.WaitGroup
		accepted := make([]int, 3)
		for k := range accepted {
			wg.Go(func() {
				for i := uint64(1); ; i++ {
					m := message(i, wire.AckMode(1+k%2), strings.Repeat("x", 500))
					m.Instance, m.Ref = uint64(k+1), uint64(k)<<32|i
					switch s.deliverCode(m, &rc, nil) {
					case wire.None:
						accepted[k]++
					case wire.NotOwner:
						return
					default:
						i--
					}
				}
			})
		}
		for range 20 + round {
			var f wire.Frame
			if err := c.recv(&f); err != nil {
				t.Fatal(err)
			}
		}
		if round%2 == 0 {
			s.Close(wire.Replaced, "")
		}
		c.hangUp()
		<-s.Fenced()
		n, _ := rc.count()
		wg.Wait()
		after, twice := rc.count()
		if want := accepted[0] + accepted[1] + accepted[2]; n != want || after != want || twice != 0 {
			t.Fatalf("round %d: %d accepted, %d receipts at the fence, %d in the end, %d twice", round, want, n, after, twice)
		}
		<-s.Done()
	}
}

// topUp delivers messages until s takes no more. It returns the next free counter.
func topUp(s *Session, rc *receipts, next uint64) uint64 {
	for payload := strings.Repeat("x", 8<<10); s.deliverCode(message(next, wire.AckOwner, payload), rc, nil) == wire.None; {
		next++
	}
	return next
}
