package contracttest

import (
	"slices"
	"testing"

	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// grantsSample has rows of format 9. The back end has added ann to the room. The others have joined by themselves: then the
// back end has added cat too, and dan has left. The lock has a message from the back end and an uninvited one.
const grantsSample = sample("../../../../testdata/formats/10/self-made")

func joinBy(user string) store.Op {
	o := inRoom(store.Join, user, 0, 0, "")
	o.Sender, o.SelfMade = 7, true
	return o
}

func tellGrants(t *testing.T, s testStore) {
	toLock := func(from string, id uint64, uninvited bool) store.Op {
		return store.Op{Kind: store.Send, Tenant: "t", From: from, To: to("lock"), Sender: 1, ID: id, Payload: []byte("open"), Uninvited: uninvited}
	}
	for _, op := range []store.Op{
		{Kind: store.Upgrade},
		inRoom(store.Join, "ann", 0, 0, ""), joinBy("ann"), joinBy("bob/phone"),
		joinBy("cat"), inRoom(store.Join, "cat", 0, 0, ""), joinBy("dan"), inRoom(store.Leave, "dan", 0, 0, ""),
		toLock("api", 1, false), toLock("eve/web", 2, true),
	} {
		appendOps(t, s, op)
	}
}

func checkGrants(t *testing.T, s withMQTTState) {
	ask := func(q store.Query) (store.Reply, error) { return s.Ask(t.Context(), store.QuestionOf(q), s.Last()) }
	var memberships []mqttstate.Membership
	for _, user := range []string{"ann", "bob", "cat", "dan"} {
		memberships = append(memberships, mqttstate.Membership{Tenant: "t", Group: "room", User: user})
	}
	if got, err := store.AreSelfMade(ask, memberships); err != nil || !slices.Equal(got, []bool{false, true, false, false}) {
		t.Errorf("self-made are %v: %v", got, err)
	}
	sync := store.DeviceQuery{Tenant: "t", User: "bob", Limit: 9, Groups: true, Joined: true, Backlog: true, SelfMade: true}
	if r, err := ask(sync); err != nil || !slices.Equal(r.SelfMade, []string{"room"}) {
		t.Errorf("the sync of bob has the self-made groups %v: %v", r.SelfMade, err)
	}
	badge := store.BadgeQuery("t", "bob")
	badge.SelfMade = true
	if r, err := ask(badge); err != nil || !slices.Equal(r.SelfMade, []string{"room"}) {
		t.Errorf("the badge of bob has the self-made groups %v: %v", r.SelfMade, err)
	}
	if got, err := store.SelfMadeGroups(ask, "t", "bob"); err != nil || !slices.Equal(got, []string{"room"}) {
		t.Errorf("bob has joined %q: %v", got, err)
	}
	if roster, err := ask(store.RosterQuery{Tenant: "t", Group: "room", Limit: 9, Count: true}); err != nil || roster.Total != 3 {
		t.Errorf("the room has %d members: %v", roster.Total, err)
	}
	err := s.ReadMQTTState(t.Context(), func(_ *mqttstate.State, rows mqttstate.Rows) error {
		if got, err := rows.Members(memberships); err != nil || !slices.Equal(got, []bool{true, false, true, false}) {
			t.Errorf("the back end's members are %v: %v", got, err)
		}
		kept, err := rows.Kept([]uint64{7, 8}) // the last two changes
		if err == nil && (kept[0].Uninvited || !kept[1].Uninvited || kept[1].From != "eve/web") {
			t.Errorf("the lock's messages are %+v and %+v", kept[0], kept[1])
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestFrozenGrants(t *testing.T) {
	if *freezeMQTTState {
		grantsSample.freeze(t, tellGrants)
	}
	grantsSample.inEachStore(t, checkGrants)
}
