package mqttstate_test

import (
	"fmt"
	"reflect"
	"testing"

	. "imroute/node/internal/store/mqttstate"

	"imroute/node/internal/base/mqttmsg"
)

// tripCounter counts the round trips that a database would have.
type tripCounter struct {
	Rows
	trips int
}

func (c *tripCounter) Get(keys [][]byte) ([][]byte, error) {
	c.trips++
	return c.Rows.Get(keys)
}

func (c *tripCounter) Scan(ranges []Range) ([][]Row, error) {
	c.trips++
	return c.Rows.Scan(ranges)
}

func TestManyFiltersShareTheirReads(t *testing.T) {
	const topics = 200
	r := newRig(t)
	r.join("home")
	var states []mqttmsg.Message
	filters := []string{"home/#"} // too large to be read ahead
	for i := range topics {
		states = append(states, retain(fmt.Sprintf("home/%d/state", i), "on"))
		filters = append(filters, fmt.Sprintf([]string{"home/%d/state", "home/%d/#", "+/%d/state"}[i%3], i), fmt.Sprint("none/", i))
	}
	r.publish(states...)

	rows := &tripCounter{Rows: &r.rows}
	ahead := must(r.l.ReadAhead(rows, "", filters))
	in := &Input{Time: r.now, Decisions: (&Decisions{Indexed: true}).Encode(), Take: func(string, int) bool { return true }}
	for _, f := range filters {
		q := &RetainedQuestion{Filter: f}
		got, want := must(r.l.RetainedPage(ahead, q, r.now)), must(r.l.RetainedPage(&r.rows, q, r.now))
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%s has the page %v, want %v", f, got, want)
		}
		in.Ops = append(in.Ops, r.op("home", Command{Subscribe: &Subscribe{Subscription: sub(f, 1), Retained: true}}))
	}
	if rows.trips > 5 {
		t.Errorf("the pages took %d reads", rows.trips)
	}

	rows.trips = 0
	if err := r.l.Apply(rows, in, r.rows.Commit); err != nil {
		t.Fatal(err)
	}
	if queued := len(r.places("home")); queued != 2*topics || rows.trips > 5 {
		t.Errorf("%d messages were queued with %d reads", queued, rows.trips)
	}
}
