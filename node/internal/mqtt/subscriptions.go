package mqtt

import (
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
)

// Limits of one session's subscriptions.
const (
	maxSubscriptions     = 100_000
	maxSubscriptionBytes = 16 << 20 // of their filters
)

// subscription is one subscription of a connection. Subscribing again makes a new one.
type subscription struct {
	mqttmsg.Subscription // fixed

	// unqueued is the position up to which a persistent session's queue lacks the retained messages,
	// because they were too many. They come as for a clean session. Fixed once the session has it.
	unqueued uint64

	// continues says that it replaces a subscription which was promised live messages with QoS 1 or 2. Fixed.
	continues bool

	// Guarded by conn.mu:

	// retainedAt is the position of the store up to which the subscription gets retained messages from its
	// scan. Later ones come live.
	retainedAt uint64
	// scanOwner is the subscription with the filter's latest scan: this one, one that it has replaced, or nil.
	scanOwner *subscription
	// needsDeletions says that the client may have values from elsewhere than the scan, which shows no deletions.
	needsDeletions bool
}

// leavesToScan reports whether the subscription drops a live message, because its scan brings this value or a
// later one.
func (s *subscription) leavesToScan(m *mqttmsg.Message) bool {
	promised := s.continues && m.QoS > 0
	needed := s.needsDeletions && len(m.Payload) == 0
	return isValue(m) && m.At <= s.retainedAt && !promised && !needed
}

// subscriptions are those of one connection. Guarded by conn.mu.
type subscriptions struct {
	plain  filter.Set[*subscription]
	shared map[string]*subscription // by the name of the share's row
	bytes  int
	// storing has the filters that are being added to the store, which may queue their messages before they are here.
	storing []string
}

func rowOf(text string) string { return filter.Row("", text).Name }

// get returns the subscription with this text, or nil.
func (s *subscriptions) get(text string) *subscription {
	if share, _ := filter.Split(text); share != "" {
		return s.shared[rowOf(text)]
	}
	sub, _ := s.plain.Get(text)
	return sub
}

// share returns the subscription for either row of a share, or nil.
func (s *subscriptions) share(row string) *subscription {
	row, _ = filter.CutStored(row)
	return s.shared[row]
}

// hasFilter reports whether a subscription, shared or not, has exactly this filter.
func (s *subscriptions) hasFilter(text string) bool {
	if _, found := s.plain.Get(text); found {
		return true
	}
	for _, sub := range s.shared {
		if sub.Filter == text {
			return true
		}
	}
	return false
}

func (s *subscriptions) count() int { return s.plain.Len() + len(s.shared) }

// hasCapacity reports whether so many new subscriptions, with so many bytes of text, are within the limits.
func (s *subscriptions) hasCapacity(count, bytes int) bool {
	return s.count()+count <= maxSubscriptions && s.bytes+bytes <= maxSubscriptionBytes
}

// put adds or replaces a subscription.
func (s *subscriptions) put(sub *subscription) {
	text := sub.Text()
	if former := s.get(text); former != nil {
		sub.scanOwner = former.scanOwner
	} else {
		s.bytes += len(text)
	}
	if sub.Share == "" {
		s.plain.Put(text, sub)
		return
	}
	if s.shared == nil {
		s.shared = map[string]*subscription{}
	}
	s.shared[rowOf(text)] = sub
}

// remove returns the subscription that it has removed, or nil.
func (s *subscriptions) remove(text string) *subscription {
	sub := s.get(text)
	if sub == nil {
		return nil
	}
	s.bytes -= len(text)
	if sub.Share == "" {
		s.plain.Delete(text)
	} else {
		delete(s.shared, rowOf(text))
	}
	return sub
}

// firstMatch returns the first of some topics on which the client would get m, and how. The topic is
// empty if there is none.
func (s *subscriptions) firstMatch(topics []string, m *mqttmsg.Message) (string, mqttmsg.Match) {
	var how mqttmsg.Match
	for _, topic := range topics {
		found := false
		for _, sub := range s.plain.Matching(topic) {
			found = how.Add(&sub.Subscription, m, "") || found
		}
		if found {
			return topic, how
		}
	}
	return "", how
}
