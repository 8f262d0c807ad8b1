package storetest

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// Index takes enough steps to index a store with this many memberships.
func (d *Desk) Index(memberships int) {
	for range memberships/store.IndexStep + 2 {
		d.Apply(store.Op{Kind: store.Index})
	}
}

func (d *Desk) answer(from store.Address) store.Op {
	o := d.message(store.Address{Name: d.User}, 1)
	o.From = from.Name
	return o
}

// Receive gives the user an unread message in each conversation, and each customer a group.
func (d *Desk) Receive() {
	var ops []store.Op
	for i := range d.Conversations {
		group := store.AddressOf(wire.ToGroup, fmt.Sprint(d.User, "-", i))
		ops = append(ops, d.answer(customer(i)), store.Op{Kind: store.Join, From: customer(i).Name, To: group})
	}
	for some := range slices.Chunk(ops, 200) {
		d.Apply(some...)
	}
}

// FirstPages reads the first page of the list, the unread total, and a page of groups, after Receive.
func (d *Desk) FirstPages() {
	d.T.Helper()
	const size = 20
	heads, rooms := d.ask(store.ListQuery{User: d.User, Most: size}).Heads, d.ask(store.RoomsQuery{Limit: size}).Rooms
	if unread := d.Unread(); len(heads) != size || len(rooms) != size || unread != d.Conversations {
		d.T.Fatalf("%d heads, %d rooms and %d unread messages", len(heads), len(rooms), unread)
	}
}

// Unread returns the user's total.
func (d *Desk) Unread() int { return store.Badge(d.ask(store.BadgeQuery("", d.User)).Heads) }

// Import fills a group of the user with imported messages. Three others before, among and after them are unread.
func (d *Desk) Import(messages int) {
	group := store.AddressOf(wire.ToGroup, d.User+"-imported")
	ops := []store.Op{{Kind: store.Join, From: d.User, To: group}}
	for i := range messages + 1 {
		o := d.message(group, 1)
		if o.From = "author"; i%(messages/2) != 0 {
			o = store.ImportOf(o, fmt.Sprint(d.User, i), time.Unix(1, 0))
		}
		ops = append(ops, o)
	}
	for some := range slices.Chunk(ops, store.StepOps) {
		d.Apply(some...)
	}
}

// ChurnIndex makes random changes after Receive, at first while the store builds its indexes. The total and the
// list must be those that the single conversations add up to.
func (d *Desk) ChurnIndex(random *rand.Rand) {
	for round := range 40 {
		page := d.ask(store.ListQuery{User: d.User, Most: 4}).Heads
		d.Apply(slices.Concat(d.randomOps(random, page), d.unusualOps(random, page))...)
		d.Apply(store.Op{Kind: store.Index})
		all := d.ask(store.SyncQuery{User: d.User, Muted: true}).Heads
		if got, want := d.Unread(), store.Badge(all); got != want {
			d.T.Fatalf("round %d: the total is %d, want %d", round, got, want)
		}
		if round%20 == 19 {
			d.checkList(all)
		}
	}
	if first := d.ask(store.BadgeQuery("", d.User)).Heads[0]; first.To.Name != "" {
		d.T.Error("the list has no index")
	}
}

func (d *Desk) unusualOps(random *rand.Rand, page []store.Head) []store.Op {
	h := page[random.IntN(len(page))]
	if h.To.Kind == wire.ToGroup || h.To.Name == d.User {
		return nil
	}
	me, withheld := store.Address{Name: d.User}, d.answer(h.To)
	withheld.Withheld = true
	ops := []store.Op{
		withheld,
		d.answer(h.To),
		d.message(me, 1),
		store.ImportOf(d.answer(h.To), fmt.Sprint(d.sent), time.Unix(1, 0)),
		store.Preference{Muted: new(false)}.Op("", d.User, h.To),
		{Kind: store.Recall, From: h.To.Name, To: me, Seq: h.Seq},
		{Kind: store.Read, From: d.User, To: h.To, Seq: h.Seq - 1},
		{Kind: []store.Kind{store.Forget, store.Erase}[random.IntN(2)], From: h.To.Name, To: me, Seq: h.Seq},
	}
	return slices.DeleteFunc(ops, func(store.Op) bool { return random.IntN(4) > 0 })
}

func (d *Desk) checkList(all []store.Head) {
	var got, want []store.Head
	for _, h := range all {
		want = append(want, d.ask(store.ListQuery{User: d.User, With: h.To, Most: 1}).Heads...)
	}
	slices.SortFunc(want, func(a, b store.Head) int { return cmp.Compare(b.At, a.At) })
	for q, more := (store.ListQuery{User: d.User, Most: 9}), true; more; q.Until = got[len(got)-1].At {
		r := d.ask(q)
		got, more = append(got, r.Heads...), r.More
	}
	if !reflect.DeepEqual(got, want) {
		d.T.Fatalf("the list is\n%v, want\n%v", got, want)
	}
}
