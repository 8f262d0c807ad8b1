package raftfsm

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/testdata/kit/seed"
)

// listable returns an FSM with the table of a driver.
func listable(d *driver) *FSM {
	f := NewFSM(FSMConfig{})
	f.table = d.t
	return f
}

// allRoutes reads all pages of a listing. It also returns how many rows that has visited.
func allRoutes(t *testing.T, v *View, q RouteQuery) (all []Route, visited int) {
	q.Filter = func(Route) bool { visited++; return true }
	for {
		page, next, err := v.Routes(q)
		if err != nil {
			t.Fatal(err)
		}
		if all, q.Cursor = append(all, page...), next; next == "" {
			return all, visited
		}
	}
}

func TestListingReadsOnlyItsRoutes(t *testing.T) {
	d := cluster(1)
	f := listable(d)
	d.fill(1, 0, 10, func(i int) string { return fmt.Sprint("pump-", i) })
	d.batch(1, Op{Kind: Register, Client: wire.ClientID{Tenant: "small", ID: "pump-1"}, Session: reg("").Session})
	d.fill(1, 0, 20_000, user)
	for want, q := range map[int]RouteQuery{11: {Prefix: "pump-"}, 10: {Tenant: new(""), Prefix: "pump-"}, 1: {Tenant: new("small")}, 0: {Prefix: "q"}} {
		q.Limit = 100
		if all, visited := allRoutes(t, f.GrabRoutes(q), q); len(all) != want || visited != want {
			t.Errorf("%d routes from %d rows, want %d", len(all), visited, want)
		}
	}
}

func TestPageOfTopicsReadsFewOthers(t *testing.T) {
	visited := func(topics int) int {
		d := level2(1)
		d.fillTopics(t, 1, 0, topics)
		s := topicSearch{v: listable(d).GrabTopics(), kind: wire.TopicGroup, after: group(100).Name, limit: 20}
		if page := s.run(); len(page) != 20 || page[0] != group(101) {
			t.Fatalf("the page is %v", page)
		}
		return s.visited
	}
	few, many := visited(2000), visited(20_000)
	if t.Logf("%d and %d rows", few, many); many > 2*few {
		t.Error("the cost of a page grows with the other topics")
	}
}

func TestIndexesAreBuiltInStepsAndDroppedUnread(t *testing.T) {
	const routes = indexedAtOnce * 3 / 2
	d := cluster(1)
	f := listable(d)
	indexed := func() int {
		return len(slices.DeleteFunc(slices.Clone(d.t.routeIndexes[:]), func(x *nameIndex) bool { return x == nil }))
	}
	d.fill(1, 0, routes, user)
	f.GrabRoutes(RouteQuery{})
	if n := indexed(); n != 0 {
		t.Errorf("%d indexes, although no listing needs one", n)
	}
	q := RouteQuery{Prefix: "user-000001", Limit: 30}
	if all, _ := allRoutes(t, f.GrabRoutes(q), q); len(all) != 100 || indexed() == stripes {
		t.Errorf("%d routes and %d indexes after one listing", len(all), indexed())
	}
	if f.GrabRoutes(q); indexed() != stripes {
		t.Errorf("%d indexes after two listings", indexed())
	}
	d.fill(1, routes, 2*routes, user)
	if n := indexed(); n != 0 {
		t.Errorf("%d indexes that nobody reads", n)
	}
}

// Ids and topics come and go, and nodes restart. A view with indexes lists what one without them does, even later.
func TestIndexesChangeNoListing(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 1))
	d := level2(3)
	f := listable(d)
	tenants := []string{"", "a", "ab"}
	check := func(v *View) {
		plain := *v
		plain.routeNames, plain.topicNames = [stripes]*nameSet{}, [stripes]*nameSet{}
		q := RouteQuery{Prefix: []string{"u", "u1", "u12", "u1/", "u7/d"}[random.IntN(5)], Limit: 1 << random.IntN(10)}
		tenant := tenants[random.IntN(3)]
		if random.IntN(2) == 0 {
			q.Tenant = &tenant
		}
		got, _ := allRoutes(t, v, q)
		if want, _ := allRoutes(t, &plain, q); !slices.Equal(got, want) {
			t.Fatalf("%+v: %d routes, want %d", q, len(got), len(want))
		}
		kind, after := wire.TopicKind(random.IntN(3)), fmt.Sprint("g", random.IntN(100))
		if !reflect.DeepEqual(v.Topics(tenant, kind, after, q.Limit), plain.Topics(tenant, kind, after, q.Limit)) {
			t.Fatalf("the topics of kind %d after %q differ", kind, after)
		}
	}
	former := f.Grab()
	for round := range 60 {
		node := wire.NodeID(1 + random.IntN(3))
		if round%20 == 19 {
			d.do(&Command{Kind: KindNodeUp, Node: node, Boot: wire.Boot(100 + round)})
		}
		var ops []Op
		for range 100 {
			op := reg(fmt.Sprintf("u%d/d%d", random.IntN(20), random.IntN(100)))
			op.Client.Tenant = tenants[random.IntN(3)]
			if r, online := d.t.Lookup(op.Client); online {
				op = Op{Kind: Unregister, Client: op.Client, Epoch: r.Epoch}
			}
			topic := wire.Topic{Tenant: op.Client.Tenant, Kind: wire.TopicKind(1 + random.IntN(2)), Name: fmt.Sprint("g", random.IntN(300))}
			ops = append(ops, op, Op{Kind: []OpKind{Join, Join, Leave}[random.IntN(3)], Topic: topic})
		}
		if r := d.batch(node, ops...); r.Code != wire.OK {
			t.Fatal(r.Text)
		}
		routes, topics := f.GrabRoutes(RouteQuery{Prefix: "u"}), f.GrabTopics()
		for n := range stripes {
			if routes.routeNames[n].Len() != routes.stripes[n].rows() || topics.topicNames[n].Len() != topics.topics[n].rows {
				t.Fatalf("round %d: an index of stripe %d differs from its rows", round, n)
			}
		}
		check(routes)
		check(topics)
		check(former)
		former = routes
	}
}

func TestSubscriptionIgnoresOtherIDs(t *testing.T) {
	d := newFSM(t, 1)
	q := RouteQuery{Prefix: "pump-"}
	sub := d.f.SubscribeTo(q.Selects, 2)
	defer sub.Close()
	d.batch(1, reg("a"), reg("b"), reg("c"), reg("pump-1"), reg("d"))
	if len(sub.C) != 1 || (<-sub.C).Route.Client.ID != "pump-1" {
		t.Error("the subscription has other events than that of its id")
	}
}
