package contracttest

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/testdata/kit/seed"
)

func setRoom(s store.RoomSetting) store.Op { return s.Op("t", "room") }

// member is a user's membership in the model.
type member struct{ joined, read int }

// roomModel is one group in which only the host speaks. It makes random ops.
type roomModel struct {
	*rand.Rand
	state    store.RoomState
	messages int
	members  map[string]*member
}

// op returns an op, and applies it to the model.
func (r *roomModel) op() store.Op {
	user := roomUsers[r.IntN(len(roomUsers))]
	m := r.members[user]
	switch n := r.IntN(10); {
	case n == 0:
		r.state.Data = fmt.Sprint(r.IntN(1000))
		return setRoom(store.RoomSetting{Data: &r.state.Data})
	case n == 1:
		r.state.AllHistory = !r.state.AllHistory
		return setRoom(store.RoomSetting{AllHistory: &r.state.AllHistory})
	case n < 5:
		r.messages++
		return sayInRoom("host", uint64(r.messages), "x", false)
	case m == nil:
		r.members[user] = &member{r.messages, r.messages}
		if r.state.AllHistory {
			r.members[user].joined = 0
		}
		return inRoom(store.Join, user, 0, 0, "")
	case n < 7:
		delete(r.members, user)
		return inRoom(store.Leave, user, 0, 0, "")
	case n < 8:
		m.read = r.messages
		return inRoom(store.Read, user, store.Seq(m.read), 0, "")
	}
	if r.state.AllHistory {
		m.joined = 0
	}
	return inRoom(store.Reveal, user, 0, 0, "")
}

// TestRoomsFollowAModel compares a model with what members read, their lists, the roster, and a device
// that is often away. Settings share batches with the joins that depend on them.
func TestRoomsFollowAModel(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		model := &roomModel{Rand: rand.New(rand.NewPCG(seed.Of(t), 42)), members: map[string]*member{}}
		appendOps(t, s, inRoom(store.Join, "watcher", 0, 0, ""))
		ask := func(q store.Query) (store.Reply, error) {
			return s.Ask(t.Context(), store.QuestionOf(q), s.Last())
		}
		var since store.At
		var known store.RoomState
		for round := range 80 {
			var ops []store.Op
			for range 1 + model.IntN(6) {
				ops = append(ops, model.op())
			}
			appendOps(t, s, ops...)
			var roster []store.RosterRow
			for _, user := range roomUsers {
				m := model.members[user]
				if m == nil {
					continue
				}
				roster = append(roster, store.RosterRow{User: user, Joined: store.Seq(m.joined), Read: store.Seq(m.read)})
				h := askStore(t, s, store.QuestionOf(store.ListQuery{Tenant: "t", User: user, Most: 1})).Heads[0]
				got := fmt.Sprint(len(roomPage(t, s, user)), h.Unread, h.Room.AllHistory, h.Room.Data)
				if want := fmt.Sprint(model.messages-m.joined, model.messages-m.read, model.state.AllHistory, model.state.Data); got != want {
					t.Fatalf("round %d: %s has %s, want %s", round, user, got, want)
				}
			}
			roster = append(roster, store.RosterRow{User: "watcher"})
			if got := askStore(t, s, store.QuestionOf(store.RosterQuery{Tenant: "t", Group: "room", Limit: 10})).Roster; !slices.Equal(got, roster) {
				t.Fatalf("round %d: the roster is %v, want %v", round, got, roster)
			}
			if model.IntN(4) > 0 {
				continue
			}
			changed, err := store.ChangedRooms(ask, "t", []string{"room"}, since, s.Last())
			if err == nil && len(changed) > 0 {
				known, err = store.AskRoom(ask, "t", "room")
			}
			if err != nil {
				t.Fatal(err)
			}
			if since = s.Last(); known.Data != model.state.Data || known.AllHistory != model.state.AllHistory {
				t.Fatalf("round %d: the device that was away has %+v, want %+v", round, known, model.state)
			}
		}
	})
}

// TestLongerSpanStaysOpen: a deletion that passes the end of a replaced span leaves messages of the later one.
func TestLongerSpanStaysOpen(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		appendOps(t, s, setRoom(store.RoomSetting{AllHistory: new(true)}))
		for id := range uint64(2) {
			for _, op := range []store.Op{inRoom(store.Join, "ann", 0, 0, ""), sayInRoom("host", id+1, "x", false), inRoom(store.Leave, "ann", 0, 0, "")} {
				appendOps(t, s, op)
			}
		}
		appendOps(t, s, inRoom(store.Forget, "host", 1, 0, ""))
		spans := askStore(t, s, store.QuestionOf(store.PastQuery{Tenant: "t", User: "ann"})).Spans
		if len(spans) != 1 || spans[0].Until != 2 || !store.IsOpen(&spans[0]) {
			t.Errorf("the spans are %+v", spans)
		}
	})
}

func TestBackupHasNoDeletedRoom(t *testing.T) {
	g := openGroup(t, t.TempDir())
	defer g.Close()
	// Random texts, which the tables cannot compress.
	random := rand.New(rand.NewPCG(seed.Of(t), 43))
	text := func() string { return fmt.Sprintf("%016x%016x", random.Uint64(), random.Uint64()) }
	deleted, kept := []string{text(), text(), text(), text()}, text()
	for _, op := range []store.Op{
		setRoom(store.RoomSetting{Data: &deleted[0]}), setRoom(store.RoomSetting{Data: &deleted[1]}),
		sayInRoom("ann", 1, deleted[2], false), inRoom(store.Edit, "ann", 1, 0, deleted[3]),
		store.RoomSetting{Data: &kept}.Op("t", "other"),
		inRoom(store.Forget, "ann", 1, 0, ""), store.RoomOp(store.DeleteRoom, "t", "room"),
	} {
		if a := appendOps(t, g, op)[0]; a.Code != wire.OK && a.Code != wire.Stored {
			t.Fatalf("%+v is answered %+v", op, a)
		}
	}
	stream, _, err := g.Backup()
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	backup, err := io.ReadAll(stream)
	has := func(text string) bool { return bytes.Contains(backup, []byte(text[4:20])) }
	if err != nil || !has(kept) || slices.ContainsFunc(deleted, has) {
		t.Errorf("the backup has the other room: %t, a deleted text: %t; %v", has(kept), slices.ContainsFunc(deleted, has), err)
	}
}

// TestForgetWithoutANumber: a repeated deletion of a room needs the last number for its notice to the queues.
func TestForgetWithoutANumber(t *testing.T) {
	inBothStores(t, func(t *testing.T, s testStore) {
		appendOps(t, s, sayInRoom("ann", 1, "x", false), sayInRoom("ann", 2, "y", false))
		appendOps(t, s, inRoom(store.Forget, "ann", 2, 0, ""))
		if a := appendOps(t, s, store.RoomOp(store.Forget, "t", "room"))[0]; a != (store.Answer{Code: wire.OK, Seq: 2}) {
			t.Errorf("the answer is %+v, want number 2 and no change", a)
		}
	})
}
