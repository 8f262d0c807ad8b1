package persist

import (
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

const (
	// rereadPause lets a busy topic bring its next message, which makes the read needless.
	rereadPause = 50 * time.Millisecond
	// maxRereads bounds the calls of Reread that wait.
	maxRereads = 1 << 18
	// Limits of the topics in one question.
	rereadTopics = 256
	rereadBytes  = 128 << 10
)

// Value is what the store has for a topic.
type Value struct {
	Message *mqttmsg.Message // the retained one; nil: there is none
	ReadAt  uint64           // the position of the store
}

type reread struct {
	topic  mqttstate.Topic
	needed func() bool
	done   func(*Value)
}

// Reread calls done with the value of a topic, or with nil if that was not read. It reads after a pause,
// once for all callers, and only if that is still needed. Reread does not block, and the functions must not.
// It returns false if too many calls wait.
func (st *Store) Reread(tenant, topic string, needed func() bool, done func(*Value)) bool {
	return st.rereads.Add(reread{mqttstate.Topic{Tenant: tenant, Name: topic}, needed, done}) == nil
}

func (st *Store) reread(all []reread) {
	if !clock.Sleep(st.ctx, rereadPause) {
		return
	}
	callers, byTenant := map[mqttstate.Topic][]reread{}, map[string][]string{}
	for _, r := range all {
		if !r.needed() {
			r.done(nil)
			continue
		}
		if callers[r.topic] == nil {
			byTenant[r.topic.Tenant] = append(byTenant[r.topic.Tenant], r.topic.Name)
		}
		callers[r.topic] = append(callers[r.topic], r)
	}
	var err error
	for tenant, topics := range byTenant {
		for len(topics) > 0 {
			var values []*Value
			if err == nil {
				values, err = st.valuesOf(tenant, topics)
			}
			if err != nil {
				values = make([]*Value, len(topics))
			}
			for i, value := range values {
				for _, r := range callers[mqttstate.Topic{Tenant: tenant, Name: topics[i]}] {
					r.done(value)
				}
			}
			topics = topics[len(values):]
		}
	}
}

// valuesOf reads the values of the first topics, and at least one. One that was replaced during the read is nil.
func (st *Store) valuesOf(tenant string, topics []string) ([]*Value, error) {
	n := 1
	for bytes := 0; n < min(len(topics), rereadTopics) && bytes < rereadBytes; n++ {
		bytes += len(topics[n])
	}
	r, err := st.askOnce(st.ctx, &question{Retained: &mqttstate.RetainedQuestion{Tenant: tenant, Filter: topics[0]}, Others: topics[1:n]})
	if err != nil {
		return nil, err
	}
	pages := append([]mqttstate.RetainedPage{r.Retained}, r.Others[:min(len(r.Others), n-1)]...)
	values := make([]*Value, len(pages))
	for i, page := range pages {
		values[i] = &Value{ReadAt: page.At}
		if len(page.Messages) == 0 {
			continue
		}
		if values[i].Message, err = mqttstate.MessageOf(&page.Messages[0], st.corrections()); err != nil {
			return nil, err
		}
		if values[i].Message == nil {
			values[i] = nil
		}
	}
	return values, nil
}
