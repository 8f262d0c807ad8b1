package client

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

// TestRecallFollowsText: an application that is slow to take its messages learns of a recall or a
// leave only after them, and before later ones.
func TestRecallFollowsText(t *testing.T) {
	for _, way := range []string{"OnMessage", "Receive"} {
		t.Run(way, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var mu sync.Mutex
				var got []string
				note := func(what string) {
					mu.Lock()
					defer mu.Unlock()
					got = append(got, what)
				}
				handle := func(m Message) {
					time.Sleep(handlingTime / 2)
					note(string(m.Payload))
				}
				n := newNetwork(t, "a:1")
				cfg := n.config("a:1")
				cfg.Sync = &Sync{OnChange: func(c Change) {
					if c.Left != nil {
						note("left")
						return
					}
					note(fmt.Sprint("recall:", c.Recalled.Seq, ":", c.Recalled.All))
				}}
				if way == "OnMessage" {
					cfg.OnMessage = handle
				}
				var a *fakeConn
				c := open(t, cfg, func() { a = n.nodes["a:1"].welcome(1) })
				defer shut(t, c)
				a.stored(1, 1)
				a.stored(1, 2)
				a.send(wire.Frame{Type: wire.TypeRecall, To: "bob", Seq: 2, First: 1, At: 3})
				a.stored(1, 4)
				a.send(wire.Frame{Type: wire.TypeLeave, Kind: wire.ToGroup, To: "team", Code: wire.Left, At: 5})
				time.Sleep(time.Second)
				for i := 0; i < 3 && way == "Receive"; i++ {
					m, err := c.Receive(t.Context())
					if err != nil {
						t.Fatal(err)
					}
					handle(m)
				}
				time.Sleep(time.Second)
				mu.Lock()
				defer mu.Unlock()
				if all := strings.Join(got, " "); all != "1 2 recall:2:true 4 left" {
					t.Error(all)
				}
			})
		})
	}
}

// TestChangesWithoutReceive: a program that takes no messages, or no longer, learns of all changes.
// If it takes the messages after all, the recalled ones have no text.
func TestChangesWithoutReceive(t *testing.T) {
	for _, before := range []string{"nothing", "a message", "a time-out"} {
		t.Run(before, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNetwork(t, "a:1")
				cfg := n.config("a:1")
				changes := make(chan Change, 8)
				cfg.Client, cfg.Sync = "alice/phone", &Sync{Since: 1, OnChange: func(c Change) { changes <- c }}
				var a *fakeConn
				c := open(t, cfg, func() { a = n.nodes["a:1"].welcome(1) })
				defer shut(t, c)
				if before == "a message" {
					a.stored(1, 2)
				}
				if before != "nothing" {
					ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
					defer cancel()
					if _, err := c.Receive(ctx); (err == nil) != (before == "a message") {
						t.Fatal(err)
					}
				}
				messages := []struct {
					wire.Frame
					recalled bool
				}{
					{wire.Frame{From: "bob/tv", To: "alice", Seq: 5, At: 3}, true},
					{wire.Frame{From: "alice/tv", To: "bob", Seq: 6, At: 4}, true},
					{wire.Frame{From: "bob", To: "alice", Seq: 7, At: 5}, false},
					{wire.Frame{From: "eve", To: "alice", Seq: 5, At: 6}, false},
					{wire.Frame{From: "bob", Kind: wire.ToGroup, To: "bob", Seq: 4, At: 7}, false},
					{wire.Frame{From: "eve", Kind: wire.ToGroup, To: "bob", Seq: 5, At: 8}, true},
					{wire.Frame{From: "bob"}, false}, // not stored
				}
				for i, m := range messages {
					m.Type, m.Instance, m.ID, m.Epoch, m.Payload = wire.TypeDeliver, 9, uint64(i+1), 1, []byte("text")
					a.send(m.Frame)
				}
				a.send(wire.Frame{Type: wire.TypeRecall, To: "bob", Seq: 6, First: 1, At: 9})
				a.send(wire.Frame{Type: wire.TypeRecall, Kind: wire.ToGroup, To: "bob", Seq: 5, At: 10})
				a.send(wire.Frame{Type: wire.TypeMark, To: "bob", Client: "bob", Seq: 7, At: 11})
				a.send(wire.Frame{Type: wire.TypeLeave, Kind: wire.ToGroup, To: "team", Code: wire.Left, At: 12})
				time.Sleep(absenceTime)
				synctest.Wait()
				if len(changes) != 4 {
					t.Fatalf("%d of 4 changes were reported", len(changes))
				}
				a.send(wire.Frame{Type: wire.TypeRecall, To: "eve", Seq: 4, At: 13})
				if synctest.Wait(); len(changes) != 5 {
					t.Error("a later recall waits")
				}
				for i, want := range messages {
					m, err := c.Receive(t.Context())
					if err != nil || m.Recalled != want.recalled || (m.Payload == nil) != want.recalled {
						t.Errorf("message %d is %+v, %v", i, m, err)
					}
				}
				if left := c.in.bytes.Load(); left != 0 {
					t.Errorf("the empty inbox counts %d bytes", left)
				}
			})
		})
	}
}

// TestRecallDuringHistory: the application learns of the recall before History returns.
func TestRecallDuringHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		cfg := n.config("a:1")
		cfg.Sync = &Sync{}
		var a *fakeConn
		c := open(t, cfg, func() { a = n.nodes["a:1"].welcome(1) })
		defer shut(t, c)
		a.result(a.want(wire.TypeSync).ID, wire.OK)
		pages := make(chan []Message)
		go func() {
			page, _ := c.History(context.Background(), ToClient("bob"), Page{})
			pages <- page
		}()
		fetch := a.want(wire.TypeFetch).ID
		for seq := uint64(1); seq <= 2; seq++ {
			a.send(wire.Frame{Type: wire.TypeEntry, Re: fetch, From: "bob", Instance: 7, ID: seq, Seq: seq, At: seq, Payload: []byte("text")})
		}
		a.send(wire.Frame{Type: wire.TypeRecall, To: "bob", Seq: 1, At: 3})
		a.result(fetch, wire.OK)
		if page := <-pages; len(page) != 2 || !page[0].Recalled || page[0].Payload != nil || page[1].Recalled {
			t.Errorf("%+v", page)
		}
	})
}

// TestOnlySenderIsNoNewDevice: its own messages do not move a client's position, and it must still
// learn when they go.
func TestOnlySenderIsNoNewDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork(t, "a:1")
		cfg := n.config("a:1")
		cfg.Sync = &Sync{}
		var a *fakeConn
		c := open(t, cfg, func() { a = n.nodes["a:1"].welcome(1) })
		defer shut(t, c)
		for i, step := range []struct{ at, after, result uint64 }{{0, 0, 0}, {0, 1, 9}, {9, 0, 9}} {
			f := a.want(wire.TypeSync)
			if f.At != step.at || f.After != step.after {
				t.Errorf("sync %d has at %d and after %d", i, f.At, f.After)
			}
			a.send(wire.Frame{Type: wire.TypeResult, ID: f.ID, Code: wire.OK, At: step.result})
			synctest.Wait()
			a.conn.Close()
			a = n.nodes["a:1"].welcome(wire.Epoch(i + 2))
		}
	})
}
