package mqttstate

import (
	"cmp"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

// A session that begins to subscribe to its inbox gets the direct messages that have waited for one.
// These are the user's unread messages after the last one that any session was given. So a device that
// discards its session does not get old commands again.

// MaxUnread is how many of these messages a session gets at most: the latest.
const MaxUnread = 1000

// MaxUnreadConversations is how many of a user's conversations are searched for them at most. All
// other ops wait for that search.
const MaxUnreadConversations = 10_000

// unreadAtOnce bounds the payloads that are in memory together.
const unreadAtOnce = 16

// unreadCost is what one look at a user's conversations adds to batch.scanned.
const unreadCost = MaxRetainedScan / 100

func givenKey(tenant, user string) []byte {
	return slices.Concat([]byte{rowGiven}, []byte(tenant), []byte{0}, []byte(user))
}

// given returns the position of the last direct message that a session of a user was given, or 0.
func (b *batch) given(tenant, user string) (at uint64, err error) {
	k := givenKey(tenant, user)
	value, written := b.writes[string(k)]
	if !written {
		values, err := b.rows.Get([][]byte{k})
		if err != nil {
			return 0, err
		}
		value = values[0]
	}
	if value == nil {
		return 0, nil
	}
	err = decode(value, &at)
	return at, err
}

// opensInbox reports whether sub is the first subscription by which its session queues direct messages.
func (sub *subscription) opensInbox() bool {
	if sub.QoS == 0 || sub.Share != "" || !strings.HasPrefix(sub.Filter, inboxPrefix) {
		return false
	}
	s := sub.session
	for _, id := range []string{s.ID, s.client().User()} {
		if old := s.subscriptions[inboxPrefix+id]; old != nil && old.QoS > 0 {
			return false
		}
	}
	return true
}

// queueUnread queues the messages that have waited for sub. That is one step with the subscription
// itself, so there is neither a gap nor a repeat.
func (b *batch) queueUnread(sub *subscription) wire.Code {
	if b.scanned > MaxRetainedScan { // other ops must not wait longer
		return wire.Overloaded
	}
	b.scanned += unreadCost
	s := sub.session
	entries, err := b.unreadEntries(sub)
	b.err = cmp.Or(b.err, err)
	for _, e := range slices.Backward(entries) {
		b.enqueue(s, e)
	}
	if len(entries) > 0 {
		b.set(givenKey(s.Tenant, s.client().User()), entries[0].At)
	}
	return wire.OK
}

// unreadEntries returns as many entries as the queue has space for, the latest first.
func (b *batch) unreadEntries(sub *subscription) (entries []entry, err error) {
	s := sub.session
	user := s.client().User()
	after, err := b.given(s.Tenant, user)
	if err != nil {
		return nil, err
	}
	positions, err := b.rows.Unread(s.Tenant, user, after, MaxUnread)
	if err != nil {
		return nil, err
	}
	size := s.Bytes
	for some := range slices.Chunk(positions, unreadAtOnce) {
		messages, err := b.rows.Kept(some)
		if err != nil {
			return nil, err
		}
		b.scanned += len(some)
		for _, k := range messages {
			e, wanted := b.entryFor(sub, k)
			if !wanted || !b.queues(k) {
				continue
			}
			size += e.cost()
			if size > s.Limit && len(entries) > 0 {
				return entries, nil
			}
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// entryFor returns the entry of a direct message, unless that is not for sub. k may be nil.
func (b *batch) entryFor(sub *subscription, k *Kept) (e entry, wanted bool) {
	if k == nil || k.To != sub.session.client().User() {
		return e, false
	}
	m := k.message()
	var how mqttmsg.Match
	if !sub.session.isAddressedBy(m) || !how.Add(sub.options(), m, sub.session.ID) {
		return e, false
	}
	e = k.entry(m)
	e.Topic, e.QoS, e.IDs = sub.Filter, how.QoS, how.IDs
	return e, e.QoS > 0 && (e.Expires == 0 || b.deadline(&e) > b.now)
}
