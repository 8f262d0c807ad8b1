package access

import (
	"math/rand/v2"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/access/accounts"
	"imroute/raftfsm"
	"imroute/testdata/kit/seed"
)

func (r *rig) addGroup(name string, isRoom bool) {
	if r.rooms[name] = isRoom; isRoom {
		if _, err := r.Guard.HandleFence(r.t.Context(), 0, &FenceRequest{Room: &Scope{Group: name}}); err != nil {
			r.t.Fatal(err)
		}
	}
}

// The ranges that a node remembers must give the store's answer, in whichever order rooms and topics come.
func TestDeviceIsKeptOutOfExactlyTheRooms(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 0))
	name := func() (name string) {
		for range 1 + random.IntN(4) {
			name += []string{"a", "b", "é"}[random.IntN(3)]
		}
		return name
	}
	for range 50 {
		r, pump := newRig(t, raftfsm.MaxFeatureLevel, nil), device("pump")
		for range 200 {
			topic := name()
			if random.IntN(5) == 0 {
				r.addGroup(topic, random.IntN(2) == 0)
				continue
			}
			isRoom := r.rooms[topic]
			if why := publish(r, pump, topic); (why != nil) != isRoom {
				t.Fatalf("a publish to %q gives %v, with the rooms %v", topic, why, r.rooms)
			}
		}
	}
}

func TestTopicsOfDevicesNeedTheStoreOnce(t *testing.T) {
	r, pump := newRig(t, raftfsm.MaxFeatureLevel, nil), device("pump")
	r.storeDown = true
	if why := publish(r, pump, "plant/0"); codeOf(why) != wire.Unavailable {
		t.Errorf("nobody knows whether the topic is a room, and the answer is %v", why)
	}
	r.storeDown = false
	if why := publish(r, pump, "plant/0"); why != nil {
		t.Fatal(why)
	}
	r.storeDown = true
	r.addGroup("ticket", true)
	for _, topic := range []string{"plant/1", "alarm", "zone"} {
		if why := publish(r, pump, topic); why != nil {
			t.Errorf("%s: %v", topic, why)
		}
	}
}

func TestRoomThatIsMadeDuringAReadCounts(t *testing.T) {
	r, pump := newRig(t, raftfsm.MaxFeatureLevel, nil), device("pump")
	r.onRead = func() { r.Guard.vacant.occupy(MembershipOf(id("ann"), "ticket").Group) } // the answer lacks it
	if why := publish(r, pump, "plant"); why != nil {
		t.Fatal(why)
	}
	r.onRead, r.rooms["ticket"] = nil, true
	if why := publish(r, pump, "ticket"); codeOf(why) != wire.Forbidden {
		t.Errorf("got %v", why)
	}
}

func TestDeviceIsKeptOutOfGroupForMembers(t *testing.T) {
	r := newRig(t, raftfsm.MaxFeatureLevel, nil)
	r.setRules(raftfsm.GroupRule{Group: "empty", Flags: raftfsm.GroupPrivate})
	if why := publish(r, device("pump"), "empty"); codeOf(why) != wire.Forbidden {
		t.Errorf("got %v", why)
	}
}

func TestDueWillOfDeviceStaysOutOfRoom(t *testing.T) {
	r, pump := newRig(t, raftfsm.MaxFeatureLevel, nil), accounts.Named("", "pump").ID()
	r.addGroup("ticket", true)
	r.storeDown = true
	if why := r.MayPublishWillOfAccount(t.Context(), pump, "ticket"); codeOf(why) != wire.Unavailable {
		t.Errorf("without the store: %v", why)
	}
	r.storeDown = false
	if why := r.MayPublishWillOfAccount(t.Context(), pump, "ticket"); codeOf(why) != wire.Forbidden {
		t.Errorf("to a room: %v", why)
	}
	if why := r.MayPublishWillOfAccount(t.Context(), pump, "plant"); why != nil {
		t.Errorf("to its own topic: %v", why)
	}
}

func TestRoomIsAnnouncedOnlyWhenItBegins(t *testing.T) {
	r, ticket := newRig(t, raftfsm.MaxFeatureLevel, nil), MembershipOf(id("ann"), "ticket").Group
	want := func(when string, fences int) {
		t.Helper()
		done := make(chan error, 1)
		r.fences = 0
		r.Guard.AnnounceRoom(ticket, func(err error) { done <- err })
		if err := <-done; err != nil || r.fences != fences {
			t.Errorf("%s: %d fences: %v", when, r.fences, err)
		}
	}
	want("without MQTT", 0)
	r.apply(raftfsm.Command{Kind: raftfsm.KindNodeJoin, Node: 1, Name: "n1", Addrs: wire.Addrs{MQTT: "host:1883"}})
	want("a setting that changes nothing", 1)
	r.rooms["ticket"] = true
	want("the first member", 1)
	want("the second member", 0)
	r.Guard.revoke(Scope{Group: "ticket", User: "ann"})
	want("after a removal", 1)
	r.Guard.Forget()
	r.apply(raftfsm.Command{Kind: raftfsm.KindProtect, Protections: []string{ACLFlag}})
	want("with an ACL file", 0)
}
