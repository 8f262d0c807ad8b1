package access

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// withKinds records a kind for each audience.
func withKinds(r *rig) *rig {
	for _, kind := range []raftfsm.IDKind{
		{Prefix: "order-", Audience: raftfsm.Private}, {Prefix: "order-open-", Audience: raftfsm.Public}, {Prefix: "old-"},
	} {
		for _, c := range kind.RecordCommands(r.Table.FeatureLevel()) {
			r.apply(*c)
		}
	}
	return r
}

func TestWhoReachesTheIDsOfAKind(t *testing.T) {
	r, beforeUpgrade := withKinds(newRig(t, raftfsm.MaxFeatureLevel, nil)), withKinds(newRig(t, raftfsm.ProgramFeatureLevel-1, nil))
	inDevelopment := withKinds(newRig(t, raftfsm.MaxFeatureLevel, func(c *Config) { c.Defaults.Dev = true }))
	may := func(r *rig, c Sender, m Message) bool { return r.MaySend(t.Context(), c, m, outside) == nil }
	eve, order := user("eve"), Message{To: "order-17"}
	for _, tc := range []struct {
		name      string
		got, want bool
	}{
		{"a user", may(r, eve, order), false},
		{"a user to the id's user", may(r, eve, Message{Kind: wire.ToUser, To: "order-17"}), false},
		{"a user to one of its devices", may(r, eve, Message{To: "order-17/x"}), false},
		{"a user's answer", may(r, eve, Message{To: "order-17", Reply: true}), true},
		{"a user of another tenant", may(r, &fakeClient{id: wire.ClientID{Tenant: "acme", ID: "eve"}}, order), true},
		{"a device", may(r, device("sensor"), order), false},
		{"a user's socket", may(r, &fakeClient{id: id("bob"), holder: true, relay: 7}, order), false},
		{"a list for everything", may(r, confined("ann", "*"), order), false},
		{"a list for the kind", may(r, confined("ann", "user:order-*"), order), true},
		{"a program", may(r, &fakeClient{id: id("app"), program: true}, order), true},
		{"a longer kind that is public", may(r, eve, Message{To: "order-open-1"}), true},
		{"a kind without an audience", may(r, eve, Message{To: "old-1"}), false},
		{"that kind before the upgrade", may(beforeUpgrade, eve, Message{To: "old-1"}), true},
		{"a private kind before the upgrade", may(beforeUpgrade, eve, order), false},
		{"in development", may(inDevelopment, eve, order), true},
		{"a user's message that is due", r.MaySendDue(t.Context(), id("eve"), wire.ToClient, "order-17", true) == nil, false},
		{"a server's", r.MaySendDue(t.Context(), id("app"), wire.ToClient, "order-17", false) == nil, true},

		{"an id without a kind is private", r.IsPrivate(id("pump")), true},
		{"the id of a private kind is too", r.IsPrivate(id("order-17")), true},
		{"that of a public kind is not", r.IsPrivate(id("order-open-1")), false},
		{"it guards before the upgrade", beforeUpgrade.IsPrivate(id("pump")), false},
	} {
		if tc.got != tc.want {
			t.Errorf("%s: got %t", tc.name, tc.got)
		}
	}
}
