package gateway

import (
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/routing/ownership"
)

// bareSession returns an open session without a writer, for tests of its queue.
func bareSession(t testing.TB, epoch wire.Epoch) *Session {
	t.Helper()
	cfg := Config{TCP: "127.0.0.1:0", DevMode: true, Backend: &fakeNode{}, tuning: defaultTuning}
	cfg.queueBytes, cfg.queueMost = 8<<10, 8<<10
	g, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	s := newSession(g, newTCPConn(nil, nil))
	s.phase, s.epoch, s.writer.writing = open, epoch, true // pretends that a writer runs
	return s
}

type counted struct {
	mu    sync.Mutex
	codes map[wire.Code]int
}

func (c *counted) Receipt(_ wire.ClientID, _ uint64, code wire.Code) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.codes == nil {
		c.codes = map[wire.Code]int{}
	}
	c.codes[code]++
}

func multicastOf(s *Session, counter uint64, ack wire.AckMode, to ownership.Receipt, payload []byte) *ownership.Multicast {
	return ownership.NewMulticast(&wire.Forward{From: "alice", To: "lobby", Kind: wire.ToGroup, Instance: 9, Counter: counter, Ack: ack, Payload: payload}, 0, to)
}

// TestMulticastQueue: shared and own frames keep their order and count with their real size. Both
// kinds produce the same bytes.
func TestMulticastQueue(t *testing.T) {
	s := bareSession(t, 7)
	direct := func(counter uint64) wire.Code {
		return s.deliverCode(&wire.Forward{From: "bob", Instance: 5, Counter: counter, Epoch: 7, Payload: []byte("direct")}, nil, nil)
	}
	var receipts counted
	for i := uint64(1); i <= 3; i++ {
		if a, b := direct(i), s.DeliverMulticast(multicastOf(s, i, wire.AckOwner, &receipts, []byte("shared"))); a != 0 || b != 0 {
			t.Fatalf("%v, %v", a, b)
		}
	}
	var f wire.Frame
	for i := uint64(1); i <= 3; i++ {
		for _, want := range []string{"direct", "shared"} {
			c := s.writer.dlv.take()
			before := c.cost()
			c.encode(s.conn, s.epoch)
			if c.cost() != before || len(c.items) != 1 {
				t.Errorf("cost %d, then %d, of %d frames", before, c.cost(), len(c.items))
			}
			if err := wire.DecodeFrame(c.buf[wire.LengthBytes:c.items[0].end], &f); err != nil || string(f.Payload) != want || f.ID != i || f.Epoch != 7 {
				t.Errorf("%+v, %v, want %s %d", f, err, want, i)
			}
			s.writer.dlv.cost -= c.cost()
			c.release()
		}
	}
	if s.writer.dlv.cost != 0 || !s.writer.dlv.empty() {
		t.Errorf("%d bytes are left", s.writer.dlv.cost)
	}
}

// TestMulticastVerdicts: the results of repeated, overtaken and expired messages, and of a full
// queue.
func TestMulticastVerdicts(t *testing.T) {
	s := bareSession(t, 7)
	var receipts counted
	for i, v := range []struct {
		counter uint64
		ack     wire.AckMode
		want    wire.Code
	}{
		{1, wire.AckNone, 0},
		{1, wire.AckNone, 0},                // a repeat, dropped
		{1, wire.AckOwner, wire.Unknown},    // the first result is forgotten
		{3, wire.AckOwner, 0},               //
		{2, wire.AckOwner, wire.OutOfOrder}, // never accepted
		{3, wire.AckOwner, 0},               // waits for the result of the first
		{4, wire.AckNone, 0},
		{2, wire.AckOwner, wire.Unknown},
	} {
		if got := s.DeliverMulticast(multicastOf(s, v.counter, v.ack, &receipts, []byte("x"))); got != v.want {
			t.Errorf("%d: %v, want %v", i, got, v.want)
		}
	}
	n := 0
	for c := range s.writer.dlv.chunks {
		n += len(s.writer.dlv.chunks[c].items)
	}
	if n != 3 {
		t.Errorf("%d frames are queued", n)
	}
	big := make([]byte, 4<<10)
	s.DeliverMulticast(multicastOf(s, 10, wire.AckNone, nil, big))
	if code := s.DeliverMulticast(multicastOf(s, 11, wire.AckNone, nil, big)); code != wire.Overloaded {
		t.Errorf("a shared payload does not count: %v", code)
	}
	s.closing, s.code = true, wire.Bye
	if code := s.DeliverMulticast(multicastOf(s, 12, wire.AckNone, nil, nil)); code != wire.Gone {
		t.Errorf("after bye: %v", code)
	}
	s.code = wire.ConnectionLost
	if code := s.DeliverMulticast(multicastOf(s, 12, wire.AckNone, nil, nil)); code != wire.NotOwner {
		t.Errorf("closing: %v", code)
	}
	s.finish()
	if receipts.codes[wire.NotOwner] != 2 {
		t.Errorf("receipts %v, want two for the one that was not written", receipts.codes)
	}
}

func TestRetainedMessageComesOnceToAnSDK(t *testing.T) {
	s := bareSession(t, 7)
	m := &wire.Forward{From: "lamp", To: "status", Kind: wire.ToGroup, Instance: 5, Counter: mqttmsg.Again, Props: []byte{4}}
	if alone, shared := s.deliverCode(m, nil, nil), s.DeliverMulticast(ownership.NewMulticast(m, 0, nil)); alone != wire.NotOwner || shared != wire.NotOwner {
		t.Errorf("a message that the store publishes again is taken with %v and %v", alone, shared)
	}
}

func TestMulticastExpiry(t *testing.T) {
	s := bareSession(t, 7)
	var receipts counted
	for i := uint64(1); i <= 3; i++ {
		c := multicastOf(s, i, wire.AckOwner, &receipts, []byte("payload"))
		if i == 2 {
			c.Deadline = s.g.start.Add(5)
		}
		s.DeliverMulticast(c)
	}
	s.writer.expireParked(10)
	c := s.writer.dlv.take()
	if len(c.items) != 2 || receipts.codes[wire.Timeout] != 1 || s.writer.dlv.cost != c.cost() {
		t.Fatalf("%d items, %v, cost %d of %d", len(c.items), receipts.codes, c.cost(), s.writer.dlv.cost)
	}
	c.encode(s.conn, 7)
	if s.writer.dlv.cost != c.cost() {
		t.Errorf("cost %d of %d", c.cost(), s.writer.dlv.cost)
	}
	c.release()
}

func BenchmarkDeliverMulticast(b *testing.B) {
	s := bareSession(b, 7)
	payload := make([]byte, 1024)
	m := wire.Forward{From: "alice", To: "lobby", Kind: wire.ToGroup, Instance: 9, Payload: payload}
	b.ReportAllocs()
	c := ownership.NewMulticast(&m, 0, nil)
	i := uint64(0)
	for b.Loop() {
		i++
		c.Frame.Frame().ID = i // one session stands for many recipients
		if code := s.DeliverMulticast(c); code != 0 {
			b.Fatal(code)
		}
		ch := s.writer.dlv.take()
		s.writer.dlv.cost -= ch.cost()
		ch.release()
	}
}
