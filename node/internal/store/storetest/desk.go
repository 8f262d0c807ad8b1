package storetest

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Desk is a user with many conversations, in a store of format 3 or later.
type Desk struct {
	T             *testing.T
	User          string
	Conversations int // no two desks of a store have the same number
	Apply         func(...store.Op)
	Ask           store.Asking

	sent uint64
}

const messagesEach = 3

func (d *Desk) message(to store.Address, size int) store.Op {
	d.sent++
	return store.Op{Kind: store.Send, From: d.User, To: to, Sender: uint64(d.Conversations), ID: d.sent, Payload: make([]byte, size)}
}

func customer(i int) store.Address { return store.Address{Name: fmt.Sprint("c", i)} }

// Fill writes to the conversations in turns.
func (d *Desk) Fill() {
	for range messagesEach {
		ops := make([]store.Op, d.Conversations)
		for i := range ops {
			ops[i] = d.message(customer(i), 1500)
		}
		d.Apply(ops...)
	}
}

func (d *Desk) ask(q store.Query) store.Reply {
	d.T.Helper()
	r, err := d.Ask(q)
	if err != nil {
		d.T.Fatal(err)
	}
	return r
}

// replay returns all that a device gets for a query, and the number of heads that come with it.
func (d *Desk) replay(q store.DeviceQuery) (all []store.Change, heads int) {
	for r := (store.Reply{More: true}); r.More; q.Since = r.At {
		r = d.ask(q)
		heads += len(r.Heads)
		replay := store.NewReplay(d.User, &r)
		for {
			changes, more, err := replay.Next(d.Ask)
			if err != nil {
				d.T.Fatal(err)
			}
			all = append(all, changes...)
			if !more {
				break
			}
		}
	}
	return all, heads
}

// Sync is the first sync of a device after Fill.
func (d *Desk) Sync() {
	all, heads := d.replay(store.DeviceQuery{User: d.User, Limit: 100, Joined: true, Backlog: true})
	if heads != d.Conversations || len(all) != messagesEach*d.Conversations {
		d.T.Fatalf("%d heads and %d messages for %d conversations", heads, len(all), d.Conversations)
	}
}

// List reads the first pages of the list.
func (d *Desk) List(pages int) {
	q := store.ListQuery{User: d.User, Most: 20}
	for range pages {
		q.Until = d.ask(q).Heads[q.Most-1].At
	}
}

// Churn makes random changes after Fill. Neither a remembered order nor a backlog may alter any answer.
// forget makes the store forget its orders.
func (d *Desk) Churn(random *rand.Rand, forget func()) {
	q := store.ListQuery{User: d.User, Most: 5}
	begin := d.ask(q)
	for round := range 30 {
		page := d.ask(q)
		d.Apply(d.randomOps(random, page.Heads)...)
		for i := 0; round%10 == 9 && i < 3; i++ { // these leave too little of the shortlist
			for _, h := range d.ask(q).Heads {
				d.Apply(store.Op{Kind: store.Forget, From: d.User, To: h.To, Seq: h.Seq})
			}
		}
		got := d.ask(q)
		forget()
		if want := d.ask(q); !reflect.DeepEqual(got, want) {
			d.T.Fatalf("round %d: the page has %v, want %v", round, got.Heads, want.Heads)
		}
		q.Until = got.Heads[q.Most-1].At * store.At(random.IntN(2))
	}
	for _, q := range []store.SyncQuery{{Limit: 100}, {Limit: 2}, {Limit: 1, Since: begin.At}} {
		q.User, q.Groups, q.Joined = d.User, true, true
		want, _ := d.replay(store.DeviceQuery{SyncQuery: q})
		q.Backlog = true
		if got, _ := d.replay(store.DeviceQuery{SyncQuery: q}); !reflect.DeepEqual(got, want) {
			d.T.Fatalf("%+v: the %d changes differ from the %d without a backlog", q, len(got), len(want))
		}
	}
}

func (d *Desk) randomOps(random *rand.Rand, page []store.Head) []store.Op {
	h := page[random.IntN(len(page))]
	group := store.Address{Kind: wire.ToGroup, Name: fmt.Sprint("g", random.IntN(4))}
	incoming := d.message(store.Address{Name: d.User}, 1)
	incoming.From = customer(random.IntN(2 * d.Conversations)).Name
	ops := []store.Op{
		incoming,
		d.message(h.To, 1),
		d.message(group, 1),
		store.Preference{Muted: new(true)}.Op("", d.User, h.To),
		{Kind: store.React, From: d.User, To: h.To, Seq: h.Seq, Payload: []byte("+")},
		{Kind: store.Recall, From: d.User, To: h.To, Seq: h.Seq},
		{Kind: store.Read, From: d.User, To: h.To, Seq: h.Seq},
		{Kind: []store.Kind{store.Join, store.Leave}[random.IntN(2)], From: d.User, To: group},
	}
	return slices.DeleteFunc(ops, func(store.Op) bool { return random.IntN(2) == 0 })
}
