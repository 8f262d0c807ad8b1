package access

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/raftfsm"
	"imroute/testdata/kit/seed"
)

func (r *rig) addRoom(room Room) {
	r.rooms = slices.DeleteFunc(r.rooms, func(old Room) bool { return old.Name == room.Name })
	r.rooms = append(r.rooms, room)
	slices.SortFunc(r.rooms, func(a, b Room) int { return strings.Compare(a.Name, b.Name) })
	if room.HasMembers {
		if _, err := r.Guard.HandleFence(r.t.Context(), 0, &FenceRequest{Room: &Scope{Group: room.Name}}); err != nil {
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
				r.addRoom(Room{topic, random.IntN(2) == 0})
				continue
			}
			isRoom := slices.Contains(r.rooms, Room{topic, true})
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
	r.addRoom(Room{"ticket", true})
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
	r.onRead, r.rooms = nil, []Room{{"ticket", true}}
	if why := publish(r, pump, "ticket"); codeOf(why) != wire.Forbidden {
		t.Errorf("got %v", why)
	}
}
