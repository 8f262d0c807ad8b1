package coordinator

import (
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// followedGroups has the groups that a session follows.
type followedGroups struct {
	Groups
	names map[string]bool
}

func (g followedGroups) Follow(t wire.Topic)            { g.names[t.Name] = true }
func (g followedGroups) Lasting(t wire.Topic) bool      { return g.names[t.Name] }
func (followedGroups) CountsSelfMade(string, bool) bool { return true }
func (followedGroups) Followed() []wire.Topic           { return nil }

func TestExcludedFollowOnlyAfterANewRead(t *testing.T) {
	t.Run("all members", func(t *testing.T) { excludeAndRead(t, "") })
	t.Run("one member", func(t *testing.T) { excludeAndRead(t, (&recordingSession{}).Client().User()) })
}

func excludeAndRead(t *testing.T, user string) {
	groups := followedGroups{names: map[string]bool{}}
	r := &Reader{k: &Coordinator{cfg: Config{Table: raftfsm.NewFSM(raftfsm.FSMConfig{})}}, s: &recordingSession{}, groups: groups}
	reply := &store.Reply{Members: []string{"room"}}
	r.beginRead()
	r.k.Exclude(r.group("room"), user)
	if again := r.followReply(reply); !again || groups.names["room"] {
		t.Fatalf("after an earlier reply it asks again: %t, and follows %v", again, groups.names)
	}
	join := change(1, store.Join, "bob", "room", 0)
	join.To.Kind = wire.ToGroup
	if r.offer(join); !r.missed || groups.names["room"] {
		t.Fatalf("after an earlier join it asks again: %t, and follows %v", r.missed, groups.names)
	}
	r.beginRead()
	if r.followReply(reply); !groups.names["room"] {
		t.Error("a new member does not follow the group")
	}
}

func TestExclusionsAreBounded(t *testing.T) {
	var e exclusions
	for i := range maxExclusions + 1 {
		e.record(access.Membership{User: fmt.Sprint(i)})
	}
	first := access.Membership{User: "0"}
	if len(e.last) > maxExclusions || !e.since(0, first) || e.since(e.soFar(), first) {
		t.Errorf("it has %d seats, and has dropped %d", len(e.last), e.dropped)
	}
}
