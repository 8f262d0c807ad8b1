package faults

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// gatewayHistory is what the callers have sent to one device of docs/examples/gateway, and what the device has read.
type gatewayHistory struct {
	commands []gatewayCommand // each was sent after the one before it had returned
	arrivals []gatewayArrival
}

type gatewayCommand struct {
	text           string // unique
	stored         bool
	sent, returned time.Time
	status         int // of HTTP; 0 if the instance has not answered
	answer         string
}

type gatewayArrival struct {
	text, id   string
	connection int // numbered in the order in which the device has opened them
	instance   int
	opened, at time.Time // of the connection, and of the arrival
	ignored    bool      // the connection played dead, so the device has neither run nor answered the command
}

// gatewayPauses has the time at which each paused instance had stopped.
type gatewayPauses map[int]time.Time

func (c gatewayCommand) acknowledged() bool { return c.status == http.StatusOK }

// notBegun reports whether the gateway has promised that the command never arrives.
func (c gatewayCommand) notBegun() bool {
	return c.status == http.StatusNotFound || c.status == http.StatusServiceUnavailable
}

func gatewayAnswer(command string) string { return "done: " + command }

// check returns the promises that were broken.
func (h gatewayHistory) check(pauses gatewayPauses) []string {
	return slices.Concat(h.checkOutcomes(), h.checkOrder(), h.checkIDs(), h.checkOneSession(pauses))
}

// ranAt returns the index of the arrival at which the device first ran a command, or -1.
func (h gatewayHistory) ranAt(text string) int {
	return slices.IndexFunc(h.arrivals, func(a gatewayArrival) bool { return a.text == text && !a.ignored })
}

// checkOutcomes compares what the callers were told with what has arrived.
func (h gatewayHistory) checkOutcomes() (broken []string) {
	for _, c := range h.commands {
		if c.notBegun() && slices.ContainsFunc(h.arrivals, func(a gatewayArrival) bool { return a.text == c.text }) {
			broken = append(broken, fmt.Sprintf("arrived after all: %s had status %d", c.text, c.status))
		}
		if !c.acknowledged() {
			continue
		}
		if !c.stored && c.answer != gatewayAnswer(c.text) {
			broken = append(broken, fmt.Sprintf("wrong answer: %s got %q", c.text, c.answer))
		}
		if h.ranAt(c.text) < 0 {
			broken = append(broken, "lost: "+c.text)
		}
	}
	return broken
}

// checkOrder checks that the device has first run the acknowledged commands in the order in which they were sent.
// A request may only pass a stored command that was not yet waiting when the request's connection was opened.
func (h gatewayHistory) checkOrder() (broken []string) {
	ranAt := make([]int, len(h.commands))
	for i, c := range h.commands {
		if ranAt[i] = h.ranAt(c.text); ranAt[i] < 0 || !c.acknowledged() {
			continue
		}
		for j, earlier := range h.commands[:i] {
			mayPass := earlier.stored && !c.stored && earlier.returned.After(h.arrivals[ranAt[i]].opened)
			if earlier.acknowledged() && ranAt[j] > ranAt[i] && !mayPass {
				broken = append(broken, fmt.Sprintf("reordered: %s came before %s", c.text, earlier.text))
			}
		}
	}
	return broken
}

// checkIDs checks that a device which drops repeated ids runs each command exactly once.
func (h gatewayHistory) checkIDs() (broken []string) {
	for i, a := range h.arrivals {
		if slices.ContainsFunc(h.arrivals[:i], func(b gatewayArrival) bool { return (a.text == b.text) != (a.id == b.id) }) {
			broken = append(broken, fmt.Sprintf("wrong id: %s came as %s", a.text, a.id))
		}
	}
	return broken
}

// checkOneSession checks that a connection gets nothing after a newer one has got a command. A write that began
// before its process was paused may still leave, and a handler has only one write under way.
func (h gatewayHistory) checkOneSession(pauses gatewayPauses) (broken []string) {
	newest, excused := 0, map[int]bool{}
	for _, a := range h.arrivals {
		if a.connection >= newest {
			newest = a.connection
			continue
		}
		paused := pauses[a.instance]
		sentBefore := slices.ContainsFunc(h.commands, func(c gatewayCommand) bool { return c.text == a.text && c.sent.Before(paused) })
		if sentBefore && a.at.After(paused) && !excused[a.connection] {
			excused[a.connection] = true
			continue
		}
		broken = append(broken, fmt.Sprintf("two sessions: connection %d got %s after connection %d got a command", a.connection, a.text, newest))
	}
	return broken
}

// count adds the outcomes of the commands to a tally.
func (h gatewayHistory) count(tally map[string]int) {
	for _, c := range h.commands {
		kind := "requests"
		if c.stored {
			kind = "stored commands"
		}
		tally[fmt.Sprintf("%s with status %d", kind, c.status)]++
	}
	for i, a := range h.arrivals {
		switch {
		case a.ignored:
			tally["arrivals at a dead connection"]++
		case h.ranAt(a.text) < i:
			tally["repeated arrivals"]++
		default:
			tally["first arrivals"]++
		}
	}
}

func (h gatewayHistory) String() string {
	const layout = "15:04:05.000"
	var b strings.Builder
	for _, c := range h.commands {
		fmt.Fprintf(&b, "%s sent %s, stored: %t, status %d %q\n", c.sent.Format(layout), c.text, c.stored, c.status, c.answer)
	}
	for _, a := range h.arrivals {
		fmt.Fprintf(&b, "%s read %s as %s on connection %d to instance %d, ignored: %t\n", a.at.Format(layout), a.text, a.id, a.connection, a.instance, a.ignored)
	}
	return b.String()
}

func TestCheckGateway(t *testing.T) {
	paused := time.Unix(100, 0)
	commands := []gatewayCommand{
		{text: "a", stored: true, status: http.StatusOK, sent: paused.Add(-time.Second), returned: paused},
		{text: "b", status: http.StatusOK, answer: gatewayAnswer("b"), sent: paused.Add(time.Second)},
		{text: "c", status: http.StatusNotFound},
	}
	on := func(connection int, text string) gatewayArrival {
		return gatewayArrival{text: text, id: text, connection: connection, instance: connection, opened: paused, at: paused.Add(time.Minute)}
	}
	for _, c := range []struct {
		want     string
		arrivals []gatewayArrival
	}{
		{"", []gatewayArrival{on(0, "a"), on(1, "a"), on(1, "b")}},
		{"", []gatewayArrival{on(2, "a"), on(2, "b"), on(1, "a")}},
		{"two sessions", []gatewayArrival{on(2, "a"), on(2, "b"), on(1, "a"), on(1, "a")}},
		{"two sessions", []gatewayArrival{on(2, "a"), on(1, "b")}},
		{"two sessions", []gatewayArrival{on(2, "a"), on(2, "b"), on(0, "a")}},
		{"lost", []gatewayArrival{{text: "a", ignored: true}, on(0, "b")}},
		{"reordered", []gatewayArrival{on(0, "b"), on(0, "a")}},
		{"", []gatewayArrival{{text: "b", id: "b", opened: paused.Add(-time.Minute)}, on(0, "a")}},
		{"arrived after all", []gatewayArrival{on(0, "a"), on(0, "b"), on(0, "c")}},
		{"wrong id", []gatewayArrival{on(0, "a"), {text: "a", id: "other"}, on(0, "b")}},
		{"wrong id", []gatewayArrival{on(0, "a"), {text: "b", id: "a"}}},
	} {
		h := gatewayHistory{commands, c.arrivals}
		broken := strings.Join(h.check(gatewayPauses{1: paused}), "\n")
		if got, _, _ := strings.Cut(broken, ":"); got != c.want {
			t.Errorf("found %q, want %q in\n%s", broken, c.want, h)
		}
	}
}
