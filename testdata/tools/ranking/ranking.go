// Package ranking orders the costs that "make costs" measures, so that waste comes first.
// testdata/tools/compare/README.md has the method.
package ranking

import (
	"cmp"
	"slices"
)

// itemsPerTrip is the number of items that may take a further round trip: a page.
const itemsPerTrip = 100

// Cost is processor time for each item, in microseconds.
type Cost struct{ Client, Nodes float64 }

// Total adds both sides.
func (c Cost) Total() float64 { return c.Client + c.Nodes }

// Row has the costs of one feature through one interface.
type Row struct {
	Feature, Interface string
	Peers              string // rows of a feature are compared if they have the same value here
	Small, Large       Cost
	Items              int     // of the large input
	Trips              float64 // of the whole large input; 0 if they are not counted
}

// Reason names a kind of waste.
type Reason string

// Each factor is about 1 or less for a row without that waste.
const (
	Growth Reason = "growth" // the cost of an item with the large input, divided by that with the small one
	Price  Reason = "price"  // the cost of an item, divided by the lowest among the row's peers
	Trips  Reason = "trips"  // the round trips, divided by one plus the number of pages
)

// Ranked is a row with the largest of its factors.
type Ranked struct {
	Row
	Factor float64
	Reason Reason
}

// Rank returns the rows with the worst first.
func Rank(rows []Row) []Ranked {
	var ranked []Ranked
	for _, row := range rows {
		worst := Ranked{row, row.Large.Total() / lowest(rows, row), Price}
		if growth := row.growth(); growth > worst.Factor {
			worst.Factor, worst.Reason = growth, Growth
		}
		if trips := row.Trips / (1 + float64(row.Items)/itemsPerTrip); trips > worst.Factor {
			worst.Factor, worst.Reason = trips, Trips
		}
		ranked = append(ranked, worst)
	}
	slices.SortStableFunc(ranked, func(a, b Ranked) int { return cmp.Compare(b.Factor, a.Factor) })
	return ranked
}

// growth takes each side by itself, so that the nodes' cost does not hide the client's.
func (r Row) growth() float64 {
	nodes := r.Large.Nodes / r.Small.Nodes
	if r.Small.Client == 0 { // it is not measured
		return nodes
	}
	return max(nodes, r.Large.Client/r.Small.Client)
}

func lowest(rows []Row, like Row) float64 {
	cost := like.Large.Total()
	for _, row := range rows {
		if row.Feature == like.Feature && row.Peers == like.Peers {
			cost = min(cost, row.Large.Total())
		}
	}
	return cost
}
