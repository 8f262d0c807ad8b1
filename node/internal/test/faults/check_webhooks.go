package faults

import (
	"fmt"

	"imroute/mesh/wire"
	"imroute/node/webhook"
)

// webhookEvidence is what checkWebhooks compares.
type webhookEvidence struct {
	Sent       []storedText    // to users who never connect
	Accepted   []webhook.Event // by the back end, for these users
	Unreadable []string        // errors of requests with a wrong signature or body
}

// missing returns the stored messages that lack an event, although the back end would accept it.
func (e *webhookEvidence) missing() (out []storedText) {
	arrived := map[string]bool{}
	for _, v := range e.Accepted {
		arrived[v.Text] = true
	}
	for _, m := range e.Sent {
		if m.Code == wire.Stored && !arrived[m.Text] && treatment(m.Text) != textRefused {
			out = append(out, m)
		}
	}
	return out
}

// checkWebhooks: the event of each stored message arrives at least once, unless the back end refuses
// that very event. Repeats have the same id, and other events have another one. No event arrives for
// a message that was not stored.
func checkWebhooks(e *webhookEvidence) (out []string) {
	for _, why := range e.Unreadable {
		out = append(out, "the back end could not read a request: "+why)
	}
	for _, m := range e.missing() {
		out = append(out, fmt.Sprintf("no event arrived for %q to %s, stored at %d", m.Text, m.To, m.At))
	}
	sent := map[string]storedText{}
	for _, m := range e.Sent {
		sent[m.Text] = m
	}
	ids, texts := map[string]string{}, map[string]string{} // by text, and by id
	for _, v := range e.Accepted {
		m, known := sent[v.Text]
		switch {
		case !known: // the message of another part of the workload
			continue
		case !mayBeStored(m.Code):
			out = append(out, fmt.Sprintf("an event arrived for %q, which was refused with %s", v.Text, m.Code))
		case v.Client != m.To || m.Code == wire.Stored && v.Seq != m.Seq:
			out = append(out, fmt.Sprintf("%q is message %d to %s, and its event says %d to %s", v.Text, m.Seq, m.To, v.Seq, v.Client))
		case ids[v.Text] != "" && ids[v.Text] != v.ID:
			out = append(out, fmt.Sprintf("the event of %q came with two ids: %s and %s", v.Text, ids[v.Text], v.ID))
		case texts[v.ID] != "" && texts[v.ID] != v.Text:
			out = append(out, fmt.Sprintf("the events of %q and %q have the same id %s", texts[v.ID], v.Text, v.ID))
		}
		ids[v.Text], texts[v.ID] = v.ID, v.Text
	}
	return out
}
