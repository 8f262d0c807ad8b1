package access

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

func TestWhoIsUninvited(t *testing.T) {
	r, toLock := newRig(t, raftfsm.MaxFeatureLevel, nil), Message{To: "lock"}
	inDevelopment := newRig(t, raftfsm.MaxFeatureLevel, func(c *Config) { c.Defaults.Dev = true })
	beforeUpgrade := newRig(t, raftfsm.ProtectionFeatureLevel-1, nil)
	lock := &fakeClient{id: id("lock/front"), hidesSender: true}
	socket := &fakeClient{id: id("bob"), holder: true, hidesSender: true, relay: 7}
	for _, tc := range []struct {
		name      string
		got, want bool
	}{
		{"a user", r.IsUninvited(user("eve"), toLock), true},
		{"a user to all devices", r.IsUninvited(user("eve"), Message{Kind: wire.ToUser, To: "lock"}), true},
		{"a token that names the recipient", r.IsUninvited(confined("ann", "client:lock"), toLock), false},
		{"a device", r.IsUninvited(device("bell"), toLock), false},
		{"a program", r.IsUninvited(&fakeClient{id: id("app"), program: true}, toLock), false},
		{"a holder's own id", r.IsUninvited(&fakeClient{id: id("app/1"), holder: true}, toLock), false},
		{"a user's socket at a holder", r.IsUninvited(socket, toLock), true},
		{"a prefix", r.IsUninvited(confined("ann", "*", "user:lo*"), toLock), false},
		{"a list for everything", r.IsUninvited(confined("ann", "*"), toLock), true},
		{"a list for all users", r.IsUninvited(confined("ann", "user:*", "user:bob"), toLock), true},
		{"a list for all clients", r.IsUninvited(confined("ann", "client:*"), toLock), true},
		{"a service's answer", r.IsUninvited(user("clock"), Message{To: "lock", Answer: true}), false},
		{"a message to a group", r.IsUninvited(user("eve"), Message{Kind: wire.ToGroup, To: "room"}), false},
		{"in development", inDevelopment.IsUninvited(user("eve"), toLock), false},
		{"before the feature level", beforeUpgrade.IsUninvited(user("eve"), toLock), false},

		{"a recipient that sees the sender gets it", MayGetUninvited(user("bob"), "eve", 0), true},
		{"one that does not gets it", MayGetUninvited(lock, "eve", 0), false},
		{"it gets that of its own user", MayGetUninvited(lock, "lock/back", 0), true},
		{"it gets that of a server's socket", MayGetUninvited(lock, "eve", 7), false},
		{"a socket gets that of its server's socket", MayGetUninvited(socket, "eve", 7), true},
		{"it gets that of another server's socket", MayGetUninvited(socket, "eve", 8), false},
	} {
		if tc.got != tc.want {
			t.Errorf("%s: got %t", tc.name, tc.got)
		}
	}
}
