package persist

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/store/mqttstate"
)

// Page has some retained messages, or none although more follow.
type Page struct {
	Messages []*mqttmsg.Message
	Next     string // where to continue; empty: this is the last page
	// At is the position of the store when the page was read. Each retained message up to it is in some
	// page, unless a later one has replaced it.
	At uint64
	// Others has the first pages of as many other filters as the reply had space for.
	Others []Page
}

// Retained returns a page of the retained messages that match a filter, and that the client may read.
// after is empty at first. The page reflects every publish that was answered before the call. The error may
// be ErrOutage.
func (st *Store) Retained(ctx context.Context, client wire.ClientID, filter, after string) (Page, error) {
	return st.RetainedAhead(ctx, client, filter, after, nil)
}

// RetainedAhead is Retained, and fills Page.Others for the filters that the caller will ask for next.
func (st *Store) RetainedAhead(ctx context.Context, client wire.ClientID, filter, after string, others []string) (Page, error) {
	if !st.cfg.Coordinator.Stores() {
		return Page{Others: make([]Page, len(others))}, nil
	}
	q := &question{Retained: &mqttstate.RetainedQuestion{Tenant: client.Tenant, Filter: filter, After: []byte(after)}, Others: others}
	var r *reply
	err := st.outage.unless(ctx, func(ctx context.Context) (err error) {
		r, err = st.ask(ctx, q)
		return err
	})
	if err != nil {
		return Page{}, err
	}
	known := memberships{}
	page, err := st.readable(ctx, client, &r.Retained, known)
	page.Others = make([]Page, min(len(r.Others), len(others)))
	for i := 0; i < len(page.Others) && err == nil; i++ {
		page.Others[i], err = st.readable(ctx, client, &r.Others[i], known)
	}
	if err != nil {
		return Page{}, wire.ErrorOf(err, wire.Unavailable)
	}
	return page, nil
}

// readable decodes the messages of a page that the client may read.
func (st *Store) readable(ctx context.Context, client wire.ClientID, from *mqttstate.RetainedPage, known memberships) (Page, error) {
	page := Page{Next: string(from.Next), At: from.At}
	for i := range from.Messages {
		m, err := mqttstate.MessageOf(&from.Messages[i], st.corrections())
		may := false
		if m != nil {
			may, err = st.mayRead(ctx, client, m.Topic, known)
		}
		if err != nil {
			return Page{}, err
		}
		if may {
			page.Messages = append(page.Messages, m)
		}
	}
	return page, nil
}

// A reply gets no further page beyond these limits.
const (
	othersBytes = 1 << 20
	othersTime  = askWait / 20
)

// readRetained answers a question for retained messages. It stops at the first filter with a second page.
func (r *reply) readRetained(l *mqttstate.State, rows mqttstate.Rows, q *question, now time.Time, corrections walltime.Corrections) (err error) {
	began := time.Now()
	r.Retained, err = mqttstate.RetainedPageOf(l, rows, q.Retained, now, corrections)
	last, size := r.Retained, sizeOf(&r.Retained)
	var ahead mqttstate.Rows
	prepared := 0 // grows in steps, so that a reply that ends early has wasted little
	for i, filter := range q.Others {
		if err != nil || last.Next != nil || size > othersBytes || time.Since(began) > othersTime {
			break
		}
		if i == prepared {
			prepared = min(4*prepared+32, len(q.Others))
			if ahead, err = l.ReadAhead(rows, q.Retained.Tenant, q.Others[i:prepared]); err != nil {
				break
			}
		}
		last, err = mqttstate.RetainedPageOf(l, ahead, &mqttstate.RetainedQuestion{Tenant: q.Retained.Tenant, Filter: filter}, now, corrections)
		last.At = r.Retained.At
		size += sizeOf(&last)
		if size <= othersBytes {
			r.Others = append(r.Others, last)
		}
	}
	return err
}

func sizeOf(page *mqttstate.RetainedPage) (bytes int) {
	for i := range page.Messages {
		bytes += messageCost + len(page.Messages[i].Message)
	}
	return bytes
}
