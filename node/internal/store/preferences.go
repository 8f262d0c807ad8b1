package store

import (
	"cmp"
	"errors"
	"slices"

	"imroute/mesh/wire"
)

// A user's preferences for a conversation are two attributes on the user's namespace:
//
//	p kind name → whether it is muted, in one byte, and the origin (see overtaken.go); owns the last Prefer
//	d kind name → the user's data, if there is any
//
// The first ones are small, so a sync reads them all as one range.
const (
	attributePreferred = 'p'
	attributeOwnData   = 'd'
)

// The Payload of a Prefer is one byte with these bits, and then the data. Its change has the whole result
// instead: preferMuted in its ID, and the data as its Payload.
const (
	preferMuted = 1 << iota
	setsMuted
	setsOwnData
)

// Preference is what a user sets for a conversation. A nil field stays as it is.
type Preference struct {
	Muted   *bool
	OwnData *string
}

// Op returns the op by which a client or user sets it.
func (p Preference) Op(tenant, from string, with Address) Op {
	o := Op{Kind: Prefer, Tenant: tenant, From: from, To: with, Payload: []byte{0}}
	if p.Muted != nil {
		o.Payload[0] |= setsMuted
		if *p.Muted {
			o.Payload[0] |= preferMuted
		}
	}
	if p.OwnData != nil {
		o.Payload[0] |= setsOwnData
		o.Payload = append(o.Payload, *p.OwnData...)
	}
	return o
}

// PreferencesOf returns the preferences after a Prefer.
func PreferencesOf(c *Change) (muted bool, ownData string) {
	return c.ID&preferMuted != 0, string(c.Payload)
}

// NoSuchConversation explains a Prefer that is answered wire.Forbidden.
const NoSuchConversation = "this user has no such conversation: it begins with a stored message, or with a persistent membership"

func preferenceKey(which byte, with Address) []byte {
	return append([]byte{which, byte(with.Kind)}, with.Name...)
}

// preferredIn is the reverse of preferenceKey.
func preferredIn(n *Attribute) Address { return Address{wire.Kind(n.Key[1]), string(n.Key[2:])} }

func isMuted(n *Attribute) bool { return n.Value[0] == preferMuted }

func checkPreference(o *Op) error {
	if o.Seq != 0 || len(o.Payload) == 0 {
		return errors.New("the op was not made by Preference.Op")
	}
	return wire.CheckOwnData(string(o.Payload[1:]))
}

func (d *Txn[K]) needPreferences(o *Op) {
	me := d.maker(o)
	d.Members[me] = nil
	d.needAttribute(me[0], preferenceKey(attributePreferred, o.To))
	d.needAttribute(me[0], preferenceKey(attributeOwnData, o.To))
}

func (d *Txn[K]) prefer(o *Op) Answer {
	me := d.maker(o)
	if IsErased(d.Members[me], d.Tops[d.conv].Seq) {
		return Answer{Code: wire.Forbidden}
	}
	namespace, mainKey, dataKey := me[0], preferenceKey(attributePreferred, o.To), preferenceKey(attributeOwnData, o.To)
	var wasMuted byte
	var hadData []byte
	growth := MessageBytes
	if n := d.attribute(namespace, mainKey); n != nil {
		if overtaken(o, &Attribute{Value: n.Value[1:]}) {
			return Answer{Code: wire.OK}
		}
		wasMuted, growth = n.Value[0], 0
	}
	if n := d.attribute(namespace, dataKey); n != nil {
		hadData = n.Value
	}
	bits, muted, data := o.Payload[0], wasMuted, hadData
	if bits&setsMuted != 0 {
		muted = bits & preferMuted
	}
	if bits&setsOwnData != 0 {
		data = o.Payload[1:]
	}
	if muted == wasMuted && slices.Equal(data, hadData) {
		return Answer{Code: wire.OK}
	}
	if growth += len(data) - len(hadData); growth > 0 && !d.take(o.Tenant, growth) {
		return d.overQuota(o.Tenant)
	}
	result := *o
	origin := takeOrigin(&result)
	result.ID, result.Payload = uint64(muted), data
	at := d.add(result, Place[K]{Conversation: d.conv}).At
	d.putAttribute(namespace, Attribute{Key: mainKey, Value: append([]byte{muted}, origin...), Size: MessageBytes, At: at})
	d.dropAttribute(namespace, dataKey)
	if len(data) > 0 {
		d.putAttribute(namespace, Attribute{Key: dataKey, Value: data, Size: len(data)})
	}
	return Answer{Code: wire.OK, At: at}
}

// dropPreferences deletes what a user has set for a conversation.
func (d *Txn[K]) dropPreferences(user string, with Address) {
	namespace := d.user(d.tenant, user)
	d.dropAttribute(namespace, preferenceKey(attributePreferred, with))
	d.dropAttribute(namespace, preferenceKey(attributeOwnData, with))
}

func fillPrefer(f *wire.Frame, c *Change) {
	muted, data := PreferencesOf(c)
	f.Type, f.OwnData = wire.TypePrefer, data
	if muted {
		f.Muted = 1
	}
}

// preferredBetween returns the first attribute of each conversation whose preferences a user has last changed
// after since, up to until.
func preferredBetween(ask Asking, user Namespace, since, until At) ([]Attribute, error) {
	r, err := ask(AttributesQuery{Ranges: []AttributeRange{PreferredAttributes(user.Tenant, user.User)}})
	if err != nil || len(r.Attributes) == 0 {
		return nil, err
	}
	return slices.DeleteFunc(r.Attributes[0], func(n Attribute) bool { return n.At <= since || n.At > until }), nil
}

// ChangedPreferences returns those conversations.
func ChangedPreferences(ask Asking, tenant, user string, since, until At) (changed []Address, _ error) {
	attributes, err := preferredBetween(ask, Namespace{Tenant: tenant, User: user}, since, until)
	for i := range attributes {
		changed = append(changed, preferredIn(&attributes[i]))
	}
	return changed, err
}

// addPreference has use called with one of the two attributes for a conversation, if that exists.
func (l *lookups) addPreference(in Namespace, which byte, use func(*Attribute)) {
	l.addOn(Namespace{Tenant: in.Tenant, User: in.User}, Only(preferenceKey(which, in.With)), func(found []Attribute) {
		if len(found) > 0 {
			use(&found[0])
		}
	})
}

// addPreferences is one of headAttributes.
func (l *lookups) addPreferences(in Namespace, h *Head) {
	l.addPreference(in, attributePreferred, func(n *Attribute) { h.Muted, h.OwnAt = isMuted(n), n.At })
	l.addPreference(in, attributeOwnData, func(n *Attribute) { h.OwnData = string(n.Value) })
}

// addMuted marks the heads that are muted, if the query asks for that. Each push needs this, so it skips
// the conversations in which nothing is left to read.
func (q SyncQuery) addMuted(ask Asking, r *Reply) error {
	if !q.Muted {
		return nil
	}
	var l lookups
	for i := range r.Heads {
		if h := &r.Heads[i]; h.Unread > 0 {
			l.addPreference(Namespace{q.Tenant, q.User, h.To}, attributePreferred, func(n *Attribute) { h.Muted = isMuted(n) })
		}
	}
	return l.ask(ask)
}

// addPrefers adds the last Prefer of each conversation that a device has missed. The attributes stand for
// these changes, which retention may have deleted. Data that is newer than its change does no harm,
// because its own change follows.
func (q DeviceQuery) addPrefers(ask Asking, r *Reply) error {
	if !q.Joined { // the device knows no such frames
		return nil
	}
	attributes, err := preferredBetween(ask, Namespace{Tenant: q.Tenant, User: q.User}, q.Since, r.At)
	if err != nil || len(attributes) == 0 {
		return err
	}
	slices.SortFunc(attributes, func(a, b Attribute) int { return cmp.Compare(a.At, b.At) })
	for some := range slices.Chunk(attributes, MaxPage) {
		if some[0].At > r.At { // the reply is full
			break
		}
		if err := q.mergePrefers(ask, some, r); err != nil {
			return err
		}
	}
	return nil
}

// mergePrefers adds the changes for which some attributes stand.
func (q DeviceQuery) mergePrefers(ask Asking, attributes []Attribute, r *Reply) error {
	var details lookups
	missed := make([]Change, len(attributes))
	for i := range attributes {
		n, c := &attributes[i], &missed[i]
		*c = Change{At: n.At, Kind: Prefer, Tenant: q.Tenant, From: q.User, To: preferredIn(n), ID: uint64(n.Value[0])}
		details.addPreference(NamespaceOf(&c.Op), attributeOwnData, func(data *Attribute) { c.Payload = data.Value })
	}
	if err := details.ask(ask); err != nil {
		return err
	}
	r.merge(missed)
	return nil
}
