package store

import (
	"bytes"
	"fmt"

	"imroute/mesh/wire"
)

// A room is a group with what the store keeps about it. These are its attributes:
//
//	R → RoomState without Data    on the group's namespace; owns the last SetRoom
//	R d → Data                    apart, because each join and sync reads the former
//	R tenant 0 group              on the store's namespace, so that a room without members is listed
const attributeRoom = 'R'

var (
	roomKey     = []byte{attributeRoom}
	roomDataKey = []byte{attributeRoom, 'd'}
)

func listedRoomKey(tenant, group string) []byte {
	return []byte(string(roomKey) + tenant + "\x00" + group)
}

// ListedRoom returns the room that a key of the store's namespace lists, if it lists one.
func ListedRoom(key []byte) (room Namespace, listed bool) {
	names, listed := bytes.CutPrefix(key, roomKey)
	tenant, group, _ := bytes.Cut(names, []byte{0})
	return roomNamespace(string(tenant), string(group)), listed
}

func roomNamespace(tenant, group string) Namespace {
	return Namespace{Tenant: tenant, With: Address{wire.ToGroup, group}}
}

// roomMaker is the From of the ops that concern a whole room. No reply names it.
const roomMaker = "api"

// RoomState is what a back end has set for a room. It is the Payload of a SetRoom's change.
type RoomState struct {
	Data       string `cbor:"1,keyasint,omitempty"` // JSON
	AllHistory bool   `cbor:"2,keyasint,omitempty"` // a new member may read the earlier messages
	At         At     `cbor:"3,keyasint,omitempty"` // of the last SetRoom; 0: there was none
}

// RoomSetting changes a RoomState. A nil field stays as it is.
type RoomSetting struct {
	Data       *string `cbor:"1,keyasint,omitempty"`
	AllHistory *bool   `cbor:"2,keyasint,omitempty"`
	// Announce makes a change even if the state stays. It must follow the ops of kind Reveal, so that the
	// members' sessions learn of them.
	Announce bool `cbor:"3,keyasint,omitempty"`
}

// Op returns the op that makes the setting.
func (s RoomSetting) Op(tenant, group string) Op {
	o := RoomOp(SetRoom, tenant, group)
	o.Payload, _ = wire.Marshal(s) // every field has a form in CBOR
	return o
}

// RoomOp returns an op that concerns a whole room.
func RoomOp(kind Kind, tenant, group string) Op {
	return Op{Kind: kind, Tenant: tenant, From: roomMaker, To: Address{wire.ToGroup, group}}
}

func settingOf(o *Op) (s RoomSetting) {
	_ = wire.Unmarshal(o.Payload, &s) // any other payload changes nothing
	return s
}

func checkRoom(o *Op) error {
	if data := settingOf(o).Data; data != nil && len(*data) > wire.MaxRoomData {
		return fmt.Errorf("data has %d bytes: at most %d", len(*data), wire.MaxRoomData)
	}
	return nil
}

func (s RoomState) encode() []byte {
	s.At = 0
	b, _ := wire.Marshal(s) // every field has a form in CBOR
	return b
}

// RoomOf returns the state after a SetRoom or DeleteRoom.
func RoomOf(c *Change) (s RoomState) {
	_ = wire.Unmarshal(c.Payload, &s) // a DeleteRoom has no payload
	s.At = c.At
	return s
}

// roomIn reads the attributes of a room, or the first of them.
func roomIn(attributes []Attribute) (s RoomState) {
	for _, n := range attributes {
		if bytes.Equal(n.Key, roomDataKey) {
			s.Data = string(n.Value)
			continue
		}
		_ = wire.Unmarshal(n.Value, &s) // setRoom has written it, and the stores check what they read
		s.At = n.At
	}
	return s
}

// needJoin names the maker's membership, and the attributes that say where it begins and who has made it.
func (d *Txn[K]) needJoin(o *Op) {
	d.needMembers(o)
	d.needAttribute(d.conv, roomKey)
	d.needAttribute(d.maker(o)[0], selfMadeKey(o.To.Name))
}

func (d *Txn[K]) needRoom(*Op) { d.needAttributes(d.conv, Under(roomKey)) }

// showsAllHistory reports whether the members of the group in hand may read what was said before they joined.
func (d *Txn[K]) showsAllHistory() bool {
	n := d.attribute(d.conv, roomKey)
	return n != nil && roomIn([]Attribute{*n}).AllHistory
}

func (d *Txn[K]) setRoom(o *Op) Answer {
	was, set := roomIn(d.attributes(d.conv, Under(roomKey))), settingOf(o)
	now := was
	if set.Data != nil {
		now.Data = *set.Data
	}
	if set.AllHistory != nil {
		now.AllHistory = *set.AllHistory
	}
	if now == was && (!set.Announce || was.At == 0) {
		return Answer{Code: wire.OK}
	}
	growth := len(now.Data) - len(was.Data)
	if was.At == 0 {
		growth += MessageBytes
	}
	if growth > 0 && !d.take(o.Tenant, growth) {
		return d.overQuota(o.Tenant)
	}
	change := *o
	change.Payload = now.encode()
	at := d.add(change, Place[K]{Conversation: d.conv}).At
	d.putAttribute(d.conv, Attribute{Key: roomKey, Value: RoomState{AllHistory: now.AllHistory}.encode(), Size: MessageBytes, At: at})
	d.putAttribute(d.conv, Attribute{Key: roomDataKey, Value: []byte(now.Data), Size: len(now.Data)})
	d.putAttribute(*new(K), Attribute{Key: listedRoomKey(o.Tenant, o.To.Name)})
	return Answer{Code: wire.OK, At: at}
}

// reveal lets a member read from the beginning, as one who joins now. The read mark stays, so nothing
// becomes unread.
func (d *Txn[K]) reveal(o *Op) Answer {
	if m := d.Members[d.maker(o)]; m != nil && m.Joined > 0 && d.showsAllHistory() {
		m.Joined, m.Read, m.Dirty = 0, max(m.Read, m.Joined), true
	}
	return Answer{Code: wire.OK}
}

// deleteRoom drops the attributes. Its members have left by then, and its messages are deleted.
func (d *Txn[K]) deleteRoom(o *Op) Answer {
	d.dropAttributes(d.conv, Under(roomKey))
	d.dropAttribute(*new(K), listedRoomKey(o.Tenant, o.To.Name))
	return Answer{Code: wire.OK, At: d.add(*o, Place[K]{Conversation: d.conv}).At}
}

func fillRoom(f *wire.Frame, c *Change) {
	f.Type = wire.TypeRoom
	PutRoom(f, RoomOf(c))
}

// PutRoom gives a frame the fields of a state, apart from its At.
func PutRoom(f *wire.Frame, s RoomState) {
	if f.Data = s.Data; s.AllHistory {
		f.AllHistory = 1
	}
}

// addRoom looks for the state of a head's room.
func (l *lookups) addRoom(in Namespace, h *Head) {
	if in.With.Kind == wire.ToGroup {
		l.addOn(in, Under(roomKey), func(found []Attribute) { h.Room = roomIn(found) })
	}
}

// AskRoom returns the state of one room.
func AskRoom(ask Asking, tenant, group string) (RoomState, error) {
	var l lookups
	var h Head
	l.addRoom(roomNamespace(tenant, group), &h)
	err := l.ask(ask)
	return h.Room, err
}

// ChangedRooms returns the groups whose last SetRoom came after since, and not after until.
func ChangedRooms(ask Asking, tenant string, groups []string, since, until At) (changed []string, err error) {
	var l lookups
	for _, group := range groups {
		l.addOn(roomNamespace(tenant, group), Only(roomKey), func(found []Attribute) {
			if at := roomIn(found).At; at > since && at <= until {
				changed = append(changed, group)
			}
		})
	}
	err = l.ask(ask)
	return changed, err
}

// addRoomChanges adds the last SetRoom of each group in r.Members, if it came after q.Since. No index has
// these changes, because a room may have no message, and retention deletes them. The attributes outlast that.
func addRoomChanges(ask Asking, q *DeviceQuery, r *Reply) error {
	if !q.Joined { // the device knows no rooms
		return nil
	}
	groups, err := ChangedRooms(ask, q.Tenant, r.Members, q.Since, r.At)
	if err != nil || len(groups) == 0 {
		return err
	}
	var l lookups
	var changes []Change
	for _, group := range groups {
		l.addOn(roomNamespace(q.Tenant, group), Under(roomKey), func(found []Attribute) {
			if s := roomIn(found); s.At != 0 {
				c := Change{At: s.At, Op: RoomOp(SetRoom, q.Tenant, group)}
				c.Payload = s.encode()
				changes = append(changes, c)
			}
		})
	}
	err = l.ask(ask)
	r.merge(changes)
	return err
}
