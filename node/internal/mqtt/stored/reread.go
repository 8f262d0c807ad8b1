package stored

import (
	"time"

	"imroute/node/clock"
	"imroute/node/internal/history/ledger"
	"imroute/node/internal/routing/message"
)

const (
	// rereadPause lets a busy topic bring its next message, which makes the read needless.
	rereadPause = 50 * time.Millisecond
	// maxRereads bounds the calls of Reread that wait.
	maxRereads = 1 << 18
)

type reread struct {
	topic  ledger.Topic
	needed func() bool
	done   func(*message.Message, bool)
}

// Reread calls done with the retained message of a topic, or with nil if it has none. It reads after a pause,
// once for all callers, and only if that is still needed. Reread does not block, and the functions must not.
// It returns false if too many calls wait.
func (st *Store) Reread(tenant, topic string, needed func() bool, done func(value *message.Message, read bool)) bool {
	return st.rereads.Add(reread{ledger.Topic{Tenant: tenant, Name: topic}, needed, done}) == nil
}

func (st *Store) reread(all []reread) {
	if !clock.Sleep(st.ctx, rereadPause) {
		return
	}
	byTopic := map[ledger.Topic][]reread{}
	for _, r := range all {
		if r.needed() {
			byTopic[r.topic] = append(byTopic[r.topic], r)
		} else {
			r.done(nil, false)
		}
	}
	var err error
	for topic, callers := range byTopic {
		var value *message.Message
		if err == nil {
			value, err = st.valueOf(topic)
		}
		for _, r := range callers {
			r.done(value, err == nil)
		}
	}
}

func (st *Store) valueOf(t ledger.Topic) (*message.Message, error) {
	r, err := st.askOnce(st.ctx, &question{Retained: &ledger.RetainedQuestion{Tenant: t.Tenant, Filter: t.Name}})
	if err != nil || len(r.Retained.Messages) == 0 {
		return nil, err
	}
	return ledger.MessageOf(&r.Retained.Messages[0], st.corrections())
}
