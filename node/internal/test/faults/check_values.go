package faults

import (
	"fmt"
	"maps"
	"slices"
)

// valueEvidence is what the clients of mqtt_values.go have seen.
type valueEvidence struct {
	Set        []setValue                // the payload of each is its index
	Retained   map[string]int            // in the end, by topic
	Dashboards map[string]map[string]int // the last value of each topic at the clients that are connected
	Tight      struct {
		Acked int   // messages, which are numbered from 0
		Got   []int // by their subscriber
	}
}

// setValue is a retained message or will.
type setValue struct {
	Client      string
	Connection  int
	Topic       string
	Will, Acked bool
	Welcomed    bool // with Will: the client has had the CONNACK. Otherwise a node may take the CONNECT at any later time
}

// precedes reports whether v must be stored before a value that was made later. A will comes after the values
// of its connection.
func (v setValue) precedes(later setValue) bool {
	return v.Client == later.Client && (!v.Will || v.Welcomed && v.Connection < later.Connection)
}

// checkValues returns the broken promises. e may be nil.
func checkValues(e *valueEvidence) []string {
	if e == nil {
		return nil
	}
	return slices.Concat(e.unsettled(), e.overwritten(), e.overtaken())
}

// unsettled finds what time may still mend: dashboards that do not show the retained value, and messages at
// the quota that have not come.
func (e *valueEvidence) unsettled() (wrong []string) {
	for _, id := range slices.Sorted(maps.Keys(e.Dashboards)) {
		for _, topic := range slices.Sorted(maps.Keys(e.Retained)) {
			switch n, has := e.Dashboards[id][topic]; {
			case !has:
				wrong = append(wrong, fmt.Sprintf("%s shows nothing on %s, where %s is retained", id, topic, e.show(e.Retained[topic])))
			case n != e.Retained[topic]:
				wrong = append(wrong, fmt.Sprintf("%s shows %s on %s, where %s is retained", id, e.show(n), topic, e.show(e.Retained[topic])))
			}
		}
	}
	if len(e.Tight.Got) < e.Tight.Acked {
		wrong = append(wrong, fmt.Sprintf("%d messages were acknowledged at the quota, and %d came", e.Tight.Acked, len(e.Tight.Got)))
	}
	return wrong
}

func (e *valueEvidence) show(n int) string { return fmt.Sprintf("%d %+v", n, e.Set[n]) }

// overwritten finds acknowledged values that have given way to nothing, or to an earlier one of the same client.
func (e *valueEvidence) overwritten() (wrong []string) {
	for n, v := range e.Set {
		last, has := e.Retained[v.Topic]
		switch {
		case !v.Acked:
		case !has:
			wrong = append(wrong, fmt.Sprintf("nothing is retained, although %s was acknowledged", e.show(n)))
		case last < n && e.Set[last].precedes(v):
			wrong = append(wrong, fmt.Sprintf("%s is retained, although %s was acknowledged", e.show(last), e.show(n)))
		}
	}
	return wrong
}

// overtaken finds a message that has passed one which the quota refused.
func (e *valueEvidence) overtaken() []string {
	for i, n := range e.Tight.Got {
		if n != i {
			return []string{fmt.Sprintf("message %d came in place of %d, at the quota", n, i)}
		}
	}
	return nil
}
