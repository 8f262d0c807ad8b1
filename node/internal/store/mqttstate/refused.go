package mqttstate

import (
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
)

// RefusedWill is a will that was due, and was dropped. It is only in memory, for the writer to tell operators.
type RefusedWill struct {
	Time   time.Time // of its batch
	Client wire.ClientID
	Topic  string // may be cut
	Bytes  int
	Limit  Limit // that it has reached; 0: the policy forbids it
}

// Limits of refusedWills. Every copy of the store has them, and only the writer takes them.
const (
	maxRefusedWills = 4096
	maxRefusedTopic = 255
)

// refusedWills has the latest ones, the oldest first.
type refusedWills struct {
	mu     sync.Mutex
	latest []RefusedWill
}

func (r *refusedWills) add(more []RefusedWill) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.latest = append(r.latest, more...)
	r.latest = r.latest[max(len(r.latest)-maxRefusedWills, 0):]
}

// TakeRefusedWills returns the latest ones that no call has returned yet.
func (l *State) TakeRefusedWills() (wills []RefusedWill) {
	l.refused.mu.Lock()
	defer l.refused.mu.Unlock()
	wills, l.refused.latest = l.refused.latest, nil
	return wills
}

// recordRefusedWill follows maySendWill. topic is that of w.
func (b *batch) recordRefusedWill(s *session, w *Will, topic string) {
	cut := strings.Clone(topic[:min(len(topic), maxRefusedTopic)])
	r := RefusedWill{Time: time.UnixMilli(b.now), Client: s.client(), Topic: cut, Bytes: w.size()}
	if b.maySpeak(s.client(), topic) && !b.lostMembership(s, w, topic) {
		r.Limit = b.spaceLimit()
	}
	b.refusals = append(b.refusals, r)
}
