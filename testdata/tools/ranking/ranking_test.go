package ranking

import (
	"fmt"
	"slices"
	"testing"
)

func TestWasteComesFirst(t *testing.T) {
	usual := Cost{Client: 4, Nodes: 6}
	rows := []Row{
		{Feature: "send", Interface: "cheapest", Small: Cost{Client: 50, Nodes: 50}, Large: usual, Items: 500, Trips: 1},
		{Feature: "send", Interface: "costly", Small: Cost{Client: 90, Nodes: 50}, Large: Cost{Client: 24, Nodes: 6}, Items: 500, Trips: 1},
		{Feature: "send", Interface: "of other peers", Peers: "back ends", Small: Cost{Nodes: 900}, Large: Cost{Nodes: 900}, Items: 500},
		{Feature: "marks", Interface: "one by one", Small: usual, Large: usual, Items: 400, Trips: 400},
		{Feature: "list", Interface: "in pages", Small: usual, Large: usual, Items: 1000, Trips: 11},
		{Feature: "thread", Interface: "quadratic", Small: usual, Large: Cost{Client: 80, Nodes: 6}, Items: 20},
	}
	var got []string
	for _, r := range Rank(rows) {
		got = append(got, fmt.Sprintf("%s: %s %g", r.Interface, r.Reason, r.Factor))
	}
	want := []string{
		"one by one: trips 80", "quadratic: growth 20", "costly: price 3", "cheapest: price 1", "of other peers: price 1", "in pages: price 1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
