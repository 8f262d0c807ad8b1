package access

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

func isUninvited(r *rig, c Sender, m Message) bool {
	uninvited, _ := r.Mark(c, m)
	return uninvited
}

func TestWhoIsUninvited(t *testing.T) {
	r, toLock := newRig(t, raftfsm.MaxFeatureLevel, nil), Message{To: "lock"}
	inDevelopment := newRig(t, raftfsm.MaxFeatureLevel, func(c *Config) { c.Defaults.Dev = true })
	beforeUpgrade := newRig(t, raftfsm.ProgramFeatureLevel-1, nil)
	lock := &fakeClient{id: id("lock/front"), hidesSender: true}
	socket := &fakeClient{id: id("bob"), holder: true, hidesSender: true, relay: 7}
	pump, tab := &fakeClient{id: id("pump"), private: true}, &fakeClient{id: id("bob/tab"), private: true}
	_, ofDevice := r.Mark(device("bell"), toLock)
	for _, tc := range []struct {
		name      string
		got, want bool
	}{
		{"a user", isUninvited(r, user("eve"), toLock), true},
		{"a user to all devices", isUninvited(r, user("eve"), Message{Kind: wire.ToUser, To: "lock"}), true},
		{"a token that names the recipient", isUninvited(r, confined("ann", "client:lock"), toLock), false},
		{"a device", isUninvited(r, device("bell"), toLock), true},
		{"a program", isUninvited(r, &fakeClient{id: id("app"), program: true}, toLock), false},
		{"a holder's own id", isUninvited(r, &fakeClient{id: id("app/1"), holder: true}, toLock), false},
		{"a user's socket at a holder", isUninvited(r, socket, toLock), true},
		{"a prefix", isUninvited(r, confined("ann", "*", "user:lo*"), toLock), false},
		{"a list for everything", isUninvited(r, confined("ann", "*"), toLock), true},
		{"a list for all users", isUninvited(r, confined("ann", "user:*", "user:bob"), toLock), true},
		{"a list for all clients", isUninvited(r, confined("ann", "client:*"), toLock), true},
		{"a service's answer", isUninvited(r, user("clock"), Message{To: "lock", Answer: true}), false},
		{"a message to a group", isUninvited(r, user("eve"), Message{Kind: wire.ToGroup, To: "room"}), false},
		{"in development", isUninvited(inDevelopment, user("eve"), toLock), false},
		{"a device before the feature level", isUninvited(beforeUpgrade, device("bell"), toLock), false},

		{"a recipient that sees the sender gets it", MayGetUninvited(user("bob"), "eve", 0), true},
		{"one that does not gets it", MayGetUninvited(lock, "eve", 0), false},
		{"it gets that of its own user", MayGetUninvited(lock, "lock/back", 0), true},
		{"it gets that of a server's socket", MayGetUninvited(lock, "eve", 7), false},
		{"a socket gets that of its server's socket", MayGetUninvited(socket, "eve", 7), true},
		{"it gets that of another server's socket", MayGetUninvited(socket, "eve", 8), false},
		{"it gets that of a device", MayGetUninvited(socket, "bell", ofDevice), true},
		{"it gets one that a holder has returned", MayGetUninvited(socket, "eve", wire.RelayOfFormerHolder), false},
		{"a private id gets that", MayGetUninvited(pump, "eve", wire.RelayOfFormerHolder), true},
		{"it gets that of a user", MayGetUninvited(pump, "eve", 0), false},
		{"it gets that of a device", MayGetUninvited(pump, "bell", ofDevice), false},
		{"it gets that of a person with its name", MayGetUninvited(pump, "pump/phone", 0), false},
		{"a private device gets that of its user", MayGetUninvited(tab, "bob/phone", 0), true},
	} {
		if tc.got != tc.want {
			t.Errorf("%s: got %t", tc.name, tc.got)
		}
	}
}
