package store

import (
	"cmp"
	"errors"
	"slices"

	"imroute/mesh/wire"
)

// A user's preferences for a conversation are two notes on the user's shelf:
//
//	p kind name → whether it is muted, in one byte, and the origin (see overtaken.go); owns the last Prefer
//	d kind name → the user's data, if there is any
//
// The first ones are small, so a sync reads them all as one range.
const (
	notePreferred = 'p'
	noteOwnData   = 'd'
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
const NoSuchConversation = "this user has no such conversation: it begins with a stored message, or with a lasting membership"

func preferenceKey(which byte, with Address) []byte {
	return append([]byte{which, byte(with.Kind)}, with.Name...)
}

// preferredIn is the reverse of preferenceKey.
func preferredIn(n *Note) Address { return Address{wire.Kind(n.Key[1]), string(n.Key[2:])} }

func isMuted(n *Note) bool { return n.Value[0] == preferMuted }

func checkPreference(o *Op) error {
	if o.Seq != 0 || len(o.Payload) == 0 {
		return errors.New("the op was not made by Preference.Op")
	}
	return wire.CheckOwnData(string(o.Payload[1:]))
}

func (d *Draft[K]) needPreferences(o *Op) {
	me := d.maker(o)
	d.Members[me] = nil
	d.needNote(me[0], preferenceKey(notePreferred, o.To))
	d.needNote(me[0], preferenceKey(noteOwnData, o.To))
}

func (d *Draft[K]) prefer(o *Op) Answer {
	me := d.maker(o)
	if IsErased(d.Members[me], d.Tops[d.conv].Seq) {
		return Answer{Code: wire.Forbidden}
	}
	shelf, mainKey, dataKey := me[0], preferenceKey(notePreferred, o.To), preferenceKey(noteOwnData, o.To)
	var wasMuted byte
	var hadData []byte
	growth := MessageBytes
	if n := d.note(shelf, mainKey); n != nil {
		if overtaken(o, &Note{Value: n.Value[1:]}) {
			return Answer{Code: wire.OK}
		}
		wasMuted, growth = n.Value[0], 0
	}
	if n := d.note(shelf, dataKey); n != nil {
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
	d.putNote(shelf, Note{Key: mainKey, Value: append([]byte{muted}, origin...), Size: MessageBytes, At: at})
	d.dropNote(shelf, dataKey)
	if len(data) > 0 {
		d.putNote(shelf, Note{Key: dataKey, Value: data, Size: len(data)})
	}
	return Answer{Code: wire.OK, At: at}
}

// dropPreferences deletes what a user has set for a conversation.
func (d *Draft[K]) dropPreferences(user string, with Address) {
	shelf := d.user(d.tenant, user)
	d.dropNote(shelf, preferenceKey(notePreferred, with))
	d.dropNote(shelf, preferenceKey(noteOwnData, with))
}

func tellPrefer(f *wire.Frame, c *Change) {
	muted, data := PreferencesOf(c)
	f.Type, f.OwnData = wire.TypePrefer, data
	if muted {
		f.Muted = 1
	}
}

// preferredBetween returns the first note of each conversation whose preferences a user has last changed
// after since, up to until.
func preferredBetween(ask Asking, user Shelf, since, until At) ([]Note, error) {
	r, err := ask(NotesQuery{Ranges: []NoteRange{PreferredNotes(user.Tenant, user.User)}})
	if err != nil || len(r.Notes) == 0 {
		return nil, err
	}
	return slices.DeleteFunc(r.Notes[0], func(n Note) bool { return n.At <= since || n.At > until }), nil
}

// ChangedPreferences returns those conversations.
func ChangedPreferences(ask Asking, tenant, user string, since, until At) (changed []Address, _ error) {
	notes, err := preferredBetween(ask, Shelf{Tenant: tenant, User: user}, since, until)
	for i := range notes {
		changed = append(changed, preferredIn(&notes[i]))
	}
	return changed, err
}

// addPreference has use called with one of the two notes for a conversation, if that exists.
func (l *lookups) addPreference(in Shelf, which byte, use func(*Note)) {
	l.addOn(Shelf{Tenant: in.Tenant, User: in.User}, Only(preferenceKey(which, in.With)), func(found []Note) {
		if len(found) > 0 {
			use(&found[0])
		}
	})
}

// addPreferences is one of headNotes.
func (l *lookups) addPreferences(in Shelf, h *Head) {
	l.addPreference(in, notePreferred, func(n *Note) { h.Muted, h.OwnAt = isMuted(n), n.At })
	l.addPreference(in, noteOwnData, func(n *Note) { h.OwnData = string(n.Value) })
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
			l.addPreference(Shelf{q.Tenant, q.User, h.To}, notePreferred, func(n *Note) { h.Muted = isMuted(n) })
		}
	}
	return l.ask(ask)
}

// addPrefers adds the last Prefer of each conversation that a device has missed. The notes stand for
// these changes, which retention may have deleted. Data that is newer than its change does no harm,
// because its own change follows.
func (q DeviceQuery) addPrefers(ask Asking, r *Reply) error {
	if !q.Joined { // the device knows no such frames
		return nil
	}
	notes, err := preferredBetween(ask, Shelf{Tenant: q.Tenant, User: q.User}, q.Since, r.At)
	if err != nil || len(notes) == 0 {
		return err
	}
	slices.SortFunc(notes, func(a, b Note) int { return cmp.Compare(a.At, b.At) })
	for some := range slices.Chunk(notes, MaxPage) {
		if some[0].At > r.At { // the reply is full
			break
		}
		if err := q.mergePrefers(ask, some, r); err != nil {
			return err
		}
	}
	return nil
}

// mergePrefers adds the changes for which some notes stand.
func (q DeviceQuery) mergePrefers(ask Asking, notes []Note, r *Reply) error {
	var details lookups
	missed := make([]Change, len(notes))
	for i := range notes {
		n, c := &notes[i], &missed[i]
		*c = Change{At: n.At, Op: Op{Kind: Prefer, Tenant: q.Tenant, From: q.User, To: preferredIn(n), ID: uint64(n.Value[0])}}
		details.addPreference(ShelfOf(&c.Op), noteOwnData, func(data *Note) { c.Payload = data.Value })
	}
	if err := details.ask(ask); err != nil {
		return err
	}
	r.merge(missed)
	return nil
}
