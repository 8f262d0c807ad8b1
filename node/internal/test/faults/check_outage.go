package faults

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
)

// outage is the evidence of one fault of the database.
type outage struct {
	Cause string        // words that name it; empty: it is over before anybody needs to know
	Total bool          // no node can store, so senders must learn the cause too
	Over  time.Duration // from then on, some node could store messages

	Senders, Health, Log string // what they said meanwhile
}

// resumeWithin is twice the promised time, because the nodes share a busy machine. "make faults" shows
// how often the promise itself was missed.
const resumeWithin = 20 * time.Second

// checkOutage: a failure of the database is named, and storing resumes in time. sent is in the order
// of the results.
func checkOutage(o *outage, sent []Stored) (out []string) {
	named := func(where, text string) {
		if !strings.Contains(text, o.Cause) {
			out = append(out, fmt.Sprintf("%q is not named in %s: %q", o.Cause, where, text[max(0, len(text)-500):]))
		}
	}
	named("the health", o.Health)
	named("the log", o.Log)
	if o.Total {
		named("the results of senders", o.Senders)
	}
	first := slices.IndexFunc(sent, func(m Stored) bool { return m.Code == wire.Stored && m.Call >= o.Over })
	switch {
	case first < 0:
		out = append(out, "storing never resumed")
	case sent[first].Return-o.Over > resumeWithin:
		out = append(out, fmt.Sprintf("storing resumed only after %v", sent[first].Return-o.Over))
	}
	for _, m := range sent { // those that were waiting must not be forgotten
		if m.Call < o.Over && m.Return-o.Over > resumeWithin {
			return append(out, fmt.Sprintf("%v from %s got its result only %v after the outage: %s %s", m.ID, m.From, m.Return-o.Over, m.Code, m.Why))
		}
	}
	return out
}
