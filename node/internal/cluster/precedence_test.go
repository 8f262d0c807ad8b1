package cluster

import (
	"math/rand/v2"
	"testing"

	"imroute/node/internal/cluster/discover"
	"imroute/testdata/kit/seed"
)

func TestWhichClusterGoesOn(t *testing.T) {
	const now, day = 1_800_000_000, 86400
	type summary = discover.Summary
	aged := func(age int64, s summary) summary {
		s.Founded, s.Age, s.Nodes = now-age, age, max(s.Nodes, 1)
		return s
	}
	data, clients := summary{Stores: true}, summary{Clients: 1}
	for name, c := range map[string]struct {
		goesOn, stops summary
		sameID        bool
	}{
		"a rehearsal":                     {goesOn: aged(day, data), stops: aged(60, summary{Stores: true, Nodes: 5})},
		"a rehearsal beside live traffic": {goesOn: aged(day, clients), stops: aged(60, data)},
		"a fresh cluster":                 {goesOn: aged(day, summary{}), stops: aged(1, summary{})},
		"a second later":                  {goesOn: aged(2, data), stops: aged(1, data)},
		"a clock that is a year behind":   {goesOn: aged(60, data), stops: summary{Founded: now - 365*day, Age: 5, Clients: 9}},
		"an old and idle cluster":         {goesOn: aged(60, data), stops: aged(day, summary{Nodes: 3})},
		"an idle cluster without a clock": {goesOn: aged(60, clients), stops: summary{Age: now}},
		"a copy of the first node":        {goesOn: aged(60, summary{Nodes: 2}), stops: aged(day, data), sameID: true},
	} {
		for _, id := range []uint64{1, 3} {
			a, b := discover.Announcement{Cluster: id, Summary: c.goesOn}, discover.Announcement{Cluster: 2, Summary: c.stops}
			if c.sameID {
				a.Cluster = b.Cluster
			}
			if !precedes(a, b) || precedes(b, a) {
				t.Errorf("%s: the wrong cluster goes on", name)
			}
		}
	}
	unknown := discover.Announcement{Cluster: 1, Summary: data}
	if known := (discover.Announcement{Cluster: 2, Summary: aged(60, data)}); precedes(unknown, known) || precedes(known, unknown) {
		t.Error("a cluster with data stops although it may be the older one")
	}
}

// Each side sees the other's age with an error, and the clocks may differ by any time.
func TestNeverBothStop(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 1))
	for range 100_000 {
		skew := random.Int64N(2) * (random.Int64N(61) - 30)
		draw := func(mesh string, clock int64) discover.Announcement {
			age := random.Int64N(30)
			return discover.Announcement{Cluster: 1 + random.Uint64N(2), Mesh: mesh, Summary: discover.Summary{
				Founded: clock - age, Age: age, Nodes: 1 + random.IntN(2), Clients: random.IntN(2), Stores: random.IntN(2) == 0,
			}}
		}
		seen := func(a discover.Announcement) discover.Announcement {
			a.Summary.Age += random.Int64N(ageError) - ageError/2
			return a
		}
		a, b := draw("a", 1000), draw("b", 1000+skew)
		aStops, bStops := precedes(seen(b), a), precedes(seen(a), b)
		decided := skew == 0 && (a.Cluster != b.Cluster || a.Summary.Nodes+b.Summary.Nodes < 4)
		if aStops && bStops || decided && !aStops && !bStops {
			t.Fatalf("%+v stops: %v; %+v stops: %v", a.Summary, aStops, b.Summary, bStops)
		}
	}
}
