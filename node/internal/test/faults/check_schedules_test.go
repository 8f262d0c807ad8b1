package faults

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// scheduleCall is a call that schedules a message, or removes one.
type scheduleCall struct {
	Text     string // names the message; empty for a removal
	Due      time.Time
	Code     wire.Code
	Removed  bool
	Returned time.Time
}

// mayHaveEffect reports whether the call was stored, or its outcome is open.
func (c *scheduleCall) mayHaveEffect() bool {
	return c.Code == wire.Stored || c.Code == wire.Timeout || c.Code == wire.Unknown
}

// scheduleEvidence is what the schedulers were told, and what became of their messages.
type scheduleEvidence struct {
	Keys    [][]scheduleCall       // the calls for each key, which one client made one after another
	Stored  map[string][]time.Time // by text: the time of each message in the recipient's history
	Arrived map[string]time.Time   // by text: when the connected recipient first had it
}

// checkSchedules demands that each message is sent once and never early, unless a later call has replaced or removed it.
func checkSchedules(e *scheduleEvidence) (wrong []string) {
	for _, calls := range e.Keys {
		for i, call := range calls {
			if call.Text == "" {
				continue
			}
			if why := judgeSchedule(e, call, calls[i+1:]); why != "" {
				wrong = append(wrong, fmt.Sprintf("%s %s; the calls for its key: %+v", call.Text, why, calls))
			}
		}
	}
	return wrong
}

func judgeSchedule(e *scheduleEvidence, call scheduleCall, later []scheduleCall) string {
	times, arrived := e.Stored[call.Text], e.Arrived[call.Text]
	must, mustNot := call.Code == wire.Stored, !call.mayHaveEffect()
	followsDirectly := true // no call in between may have had an effect
	for _, next := range later {
		if !next.mayHaveEffect() {
			continue
		}
		answeredRemoval := next.Code == wire.Stored && next.Text == "" && followsDirectly && call.Code == wire.Stored
		if answeredRemoval {
			must, mustNot = !next.Removed, mustNot || next.Removed
		}
		mustNot = mustNot || next.Code == wire.Stored && next.Returned.Before(call.Due)
		if followsDirectly && !answeredRemoval {
			must = false
		}
		followsDirectly = false
	}
	switch {
	case len(times) > 1:
		return fmt.Sprintf("was sent %d times", len(times))
	case len(times) == 0 && !arrived.IsZero():
		return "has arrived, and is not stored"
	case len(times) == 0 && must:
		return "is lost"
	case len(times) == 0:
		return ""
	case mustNot:
		return "was sent although it was refused, replaced or removed"
	case times[0].Before(call.Due), !arrived.IsZero() && arrived.Before(call.Due):
		return fmt.Sprintf("is early: stored at %v, arrived at %v", times[0], arrived)
	}
	return ""
}

func TestCheckSchedules(t *testing.T) {
	due := time.Unix(100, 0)
	before, after := due.Add(-time.Second), due.Add(time.Second)
	message := func(code wire.Code) scheduleCall { return scheduleCall{Text: "m", Due: due, Code: code} }
	stored := message(wire.Stored)
	type calls = []scheduleCall
	for _, row := range []struct {
		want  string
		calls calls
		times []time.Time
	}{
		{"", calls{stored}, []time.Time{due}},
		{"", calls{message(wire.Timeout)}, nil},
		{"", calls{stored, {Code: wire.Timeout}}, nil},
		{"", calls{stored, {Code: wire.Timeout}, {Code: wire.Stored, Returned: after}}, nil},
		{"is lost", calls{stored}, nil},
		{"is lost", calls{stored, {Code: wire.Unavailable}}, nil},
		{"is lost", calls{stored, {Code: wire.Stored, Returned: after}}, nil},
		{"2 times", calls{stored}, []time.Time{due, after}},
		{"is early", calls{stored}, []time.Time{before}},
		{"although", calls{message(wire.Unavailable)}, []time.Time{due}},
		{"although", calls{stored, {Code: wire.Stored, Removed: true, Returned: after}}, []time.Time{due}},
		{"although", calls{message(wire.Timeout), {Code: wire.Stored, Returned: before}}, []time.Time{due}},
	} {
		wrong := checkSchedules(&scheduleEvidence{Keys: []calls{row.calls}, Stored: map[string][]time.Time{"m": row.times}})
		if got := strings.Join(wrong, "\n"); !strings.Contains(got, row.want) || row.want == "" && got != "" {
			t.Errorf("%+v with %v: %q, want %q", row.calls, row.times, got, row.want)
		}
	}
}
