package contracttest

import (
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// roomSample has the attributes of a room and of a user, and an imported message.
const roomSample = sample("../../../../testdata/formats/6/rooms")

func TestFrozenRooms(t *testing.T) {
	bob, written := wire.ClientID{Tenant: "t", ID: "bob"}, time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC)
	imported := store.ImportOf(inRoom(store.Send, "ann", 0, 0, "old"), "k1", written)
	if *freezeMQTTState {
		roomSample.freeze(t, func(t *testing.T, s testStore) {
			appendOps(t, s, store.Op{Kind: store.Upgrade})
			for _, op := range []store.Op{
				store.RoomSetting{Data: new("1")}.Op("t", "deleted"), store.RoomOp(store.DeleteRoom, "t", "deleted"),
				setRoom(store.RoomSetting{Data: new(`{"title":"Billing"}`), AllHistory: new(true)}),
				inRoom(store.Join, "ann", 0, 0, ""), sayInRoom("ann", 1, "before bob", false), inRoom(store.Join, "bob", 0, 0, ""),
				imported, sayInRoom("ann", 2, "unread", false),
				store.Preference{Muted: new(true), OwnData: new("pinned")}.Op("t", "bob", to("#room")),
				store.SetLastSeenOf(bob, written.UnixMilli()),
			} {
				appendOps(t, s, op)
			}
		})
	}
	roomSample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		ask := func(q store.Query) (store.Reply, error) {
			return s.Ask(t.Context(), store.QuestionOf(q), s.Last())
		}
		appendOps(t, s, imported) // a repeat
		if got := fmt.Sprint(roomPage(t, s, "bob")); got != `["before bob"[][] "old"[][] "unread"[][]]` {
			t.Errorf("the room has %s", got)
		}
		page, err := ask(store.PageQuery{Tenant: "t", User: "bob", With: to("#room"), Forward: true, After: 1, Limit: 1})
		if err != nil || !store.SentAt(&page.Changes[0]).Equal(written) {
			t.Errorf("the imported message is %+v: %v", page.Changes, err)
		}
		list, err := ask(store.ListQuery{Tenant: "t", User: "bob", Most: 10})
		if err != nil || len(list.Heads) != 1 {
			t.Fatalf("the list has %+v: %v", list.Heads, err)
		}
		h := list.Heads[0]
		if got := fmt.Sprintln(h.Room.Data, h.Room.AllHistory, h.Muted, h.OwnData, h.Unread); got != `{"title":"Billing"} true true pinned 1`+"\n" {
			t.Errorf("the row has %s", got)
		}
		if room, err := store.AskRoom(ask, "t", "deleted"); err != nil || room != (store.RoomState{}) {
			t.Errorf("the deleted room has %+v: %v", room, err)
		}
		if seen, err := store.LastSeen(ask, bob); err != nil || seen[0] != written.UnixMilli() {
			t.Errorf("bob was last seen at %v: %v", seen, err)
		}
	})
}
