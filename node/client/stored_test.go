package client

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

// stored delivers a stored message of bob.
func (fc *fakeConn) stored(epoch wire.Epoch, at uint64) {
	fc.t.Helper()
	fc.send(wire.Frame{Type: wire.TypeDeliver, From: "bob", To: "alice", Instance: 7, ID: at, Epoch: epoch, Seq: at, At: at, Time: 1000 * at, Payload: fmt.Append(nil, at)})
}

// TestSyncAfterReconnect: each session continues behind the last message, and repeats are dropped.
func TestSyncAfterReconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1")
		cfg := n.config("a:1", "b:1")
		changes := make(chan Change, 10)
		cfg.Sync = &Sync{Since: 10, Limit: 5, OnChange: func(c Change) { changes <- c }}
		var a *fakeConn
		c := open(t, cfg, func() { a = n.nodes["a:1"].welcome(1) })
		if f := a.want(wire.TypeSync); a.login.Keep != 1 || f.At != 10 || f.Limit != 5 {
			t.Errorf("login %+v, then %+v", a.login, f)
		}
		a.send(wire.Frame{Type: wire.TypeHead, To: "bob", Seq: 12, Read: 9, Seen: 8, Count: 3, First: 11})
		want := Conversation{With: ToClient("bob"), Last: 12, Read: 9, Seen: 8, Unread: 3, First: 11}
		if got := <-changes; got.Conversation == nil || *got.Conversation != want {
			t.Errorf("got %+v, want %+v", got.Conversation, want)
		}
		a.stored(1, 10) // the application has it
		a.stored(1, 11)
		a.stored(1, 12)
		if m := wantMessage(t, c, "11"); m.At != 11 || m.Seq != 11 || m.To != "alice" || !m.Time.Equal(time.Unix(11, 0)) {
			t.Errorf("got %+v", m)
		}
		synctest.Wait() // 12 has arrived, and the application has not taken it
		a.conn.Close()
		b := n.nodes["b:1"].welcome(2)
		if f := b.want(wire.TypeSync); f.At != 12 {
			t.Errorf("the next session continues behind %d, want 12", f.At)
		}
		b.stored(2, 12)
		b.stored(2, 20)
		b.deliver(2, 7, 1, wire.AckNone, "not stored") // has ids of its own
		wantMessage(t, c, "12")
		wantMessage(t, c, "20")
		wantMessage(t, c, "not stored")
		b.send(wire.Frame{Type: wire.TypeRecall, Client: "bob", To: "bob", Seq: 12, At: 21})
		if got := <-changes; got.Recalled == nil || got.Recalled.Seq != 12 || got.Recalled.At != 21 || got.Recalled.With.Name() != "bob" {
			t.Errorf("got %+v", got)
		}
		shut(t, c)
	})
}

// TestLimitOfNewDevice: only a first sync that was interrupted keeps its limit.
func TestLimitOfNewDevice(t *testing.T) {
	for replayed, want := range map[wire.Flag]uint32{1: newDeviceLimit, 0: 0} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork(t, "a:1", "b:1")
			cfg := n.config("a:1", "b:1")
			cfg.Sync = &Sync{}
			var a *fakeConn
			c := open(t, cfg, func() { a = n.nodes["a:1"].welcome(1) })
			a.send(wire.Frame{Type: wire.TypeResult, ID: a.want(wire.TypeSync).ID, Code: wire.Unavailable})
			a.send(wire.Frame{
				Type: wire.TypeDeliver, From: "bob", To: "alice", Instance: 7, ID: 1, Epoch: 1, Seq: 1, At: 10,
				Replayed: replayed, Payload: []byte("hi"),
			})
			wantMessage(t, c, "hi")
			a.conn.Close()
			if f := n.nodes["b:1"].welcome(2).want(wire.TypeSync); f.At != 10 || f.Limit != want {
				t.Errorf("after a message with replayed %d, the sync has at %d and limit %d", replayed, f.At, f.Limit)
			}
			shut(t, c)
		})
	}
}

// TestStoredWhileMoving: two sessions overlap, and still each message comes once.
func TestStoredWhileMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1")
		cfg := n.config("a:1", "b:1")
		cfg.Sync = &Sync{}
		var a *fakeConn
		c := open(t, cfg, func() { a = n.nodes["a:1"].welcome(1) })
		a.stored(1, 10)
		wantMessage(t, c, "10")
		a.send(wire.Frame{Type: wire.TypeGoaway, Code: wire.Draining, Addrs: []string{"b:1"}, TimeoutMS: 10000})
		b := n.nodes["b:1"].welcome(2)
		if f := b.want(wire.TypeSync); f.At != 10 {
			t.Errorf("the next session continues behind %d, want 10", f.At)
		}
		a.stored(1, 11) // was on its way
		a.kick(wire.Frame{Code: wire.Superseded})
		b.stored(2, 11)
		b.stored(2, 12)
		wantMessage(t, c, "11")
		wantMessage(t, c, "12")
		shut(t, c)
	})
}

// TestKeepIsRepeated: a message whose session ended goes to the next one, under the same id.
func TestKeepIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1")
		var a *fakeConn
		c := open(t, n.config("a:1", "b:1"), func() { a = n.nodes["a:1"].welcome(1) })
		results := make(chan Result, 1)
		go func() {
			r, err := c.Send(t.Context(), "bob", []byte("hi"), WithAck(wire.AckNone), Keep(), PassOn(Ref{To: "carol", Seq: 3}))
			if err != nil {
				t.Error(err)
			}
			results <- r
		}()
		first := a.want(wire.TypeSend)
		a.conn.Close()
		b := n.nodes["b:1"].welcome(2)
		again := b.want(wire.TypeSend)
		if first.Keep != 1 || again.Keep != 1 || again.ID != first.ID || len(again.Refs) != 1 || again.Refs[0] != first.Refs[0] {
			t.Errorf("sent %+v, then %+v", first, again)
		}
		b.send(wire.Frame{Type: wire.TypeResult, ID: again.ID, Code: wire.Stored, Seq: 5, At: 9})
		if r := <-results; r.Code != wire.Stored || r.Seq != 5 || r.At != 9 {
			t.Errorf("result %+v", r)
		}
		shut(t, c)
	})
}

// TestHistory: a page comes whole, though sessions end and the node is busy.
func TestHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1", "b:1")
		var a *fakeConn
		c := open(t, n.config("a:1", "b:1"), func() { a = n.nodes["a:1"].welcome(1) })
		entry := func(fc *fakeConn, fetch, seq uint64) {
			fc.send(wire.Frame{Type: wire.TypeEntry, Re: fetch, From: "bob", Instance: 7, ID: seq, Seq: seq, At: seq, Payload: []byte("x")})
		}
		ctx, cancel := context.WithCancel(t.Context())
		gaveUp := make(chan error, 1)
		go func() {
			_, err := c.History(ctx, ToGroup("lobby"), Page{})
			gaveUp <- err
		}()
		given := a.want(wire.TypeFetch).ID
		cancel()
		if err := <-gaveUp; err == nil {
			t.Error("History returned before its answer")
		}

		pages := make(chan []Message, 1)
		go func() {
			page, err := c.History(t.Context(), ToGroup("lobby"), Page{Before: 9, Limit: 3})
			if err != nil {
				t.Error(err)
			}
			pages <- page
		}()
		f := a.want(wire.TypeFetch)
		if f.Kind != wire.ToGroup || f.To != "lobby" || f.Before != 9 || f.Limit != 3 {
			t.Errorf("asked %+v", f)
		}
		entry(a, given, 1) // of the page that nobody wants any more
		a.result(f.ID, wire.Overloaded)
		f = a.want(wire.TypeFetch)
		entry(a, f.ID, 6)
		a.conn.Close()
		b := n.nodes["b:1"].welcome(2)
		f = b.want(wire.TypeFetch)
		entry(b, f.ID, 6)
		entry(b, f.ID, 7)
		b.result(f.ID, wire.OK)
		if page := <-pages; len(page) != 2 || page[0].Seq != 6 || page[1].Seq != 7 {
			t.Errorf("the page is %+v", page)
		}
		shut(t, c)
	})
}

// TestStoredMistakes: a frame that a node would end the session for does not leave.
func TestStoredMistakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		c := open(t, n.config("a:1"), func() { n.nodes["a:1"].welcome(1) })
		wantCode(t, c.MarkRead(t.Context(), ToClient("bob"), 0), wire.BadRequest)
		wantCode(t, c.Recall(t.Context(), ToAll(), 1), wire.BadRequest)
		wantCode(t, c.JoinForGood(t.Context(), ""), wire.BadRequest)
		_, err := c.History(t.Context(), ToPrefix("b"), Page{})
		wantCode(t, err, wire.BadRequest)
		_, err = c.Send(t.Context(), "bob", nil, PassOn(Ref{To: "carol", Seq: 3}))
		wantCode(t, err, wire.BadRequest)
		_, err = c.Send(t.Context(), "bob", nil, Keep(), PassOn(Ref{To: "carol"}))
		wantCode(t, err, wire.BadRequest)
		shut(t, c)
	})
}
