package membertest

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
)

func TestRejectPolicyAndSettings(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1", func(cfg *node.Config) { cfg.Duplicate = "reject"; cfg.Voters = 1 })
		n2 := c.Join("n2", n1)
		bob := c.Dial("bob", n1)
		cfg, u := testcluster.DialConfig("bob", n2)
		err := c.TryDial(cfg, u)
		if e, ok := errors.AsType[*wire.Error](err); !ok || e.Code != wire.AlreadyOnline {
			t.Errorf("second login under reject: %v", err)
		}
		c.Dial("alice", n2).Sends("bob", "still there", wire.AckOwner, wire.Delivered, patience)
		bob.Hears("still there")
		bob.HangUp()
		c.AwaitNoRoute(n2, "bob")
		c.Dial("bob", n2)

		if got := testcluster.VotersAt(n2); got != 1 {
			t.Errorf("%v voters with a target of one", got)
		}
		replace, three := "replace", uint32(3)
		s, err := n2.Parts().ChangeSettings(c.Ctx, admin.SettingsChange{DuplicateLogin: &replace, TargetVoters: &three})
		if err != nil || s.DuplicateLogin != "replace" || s.TargetVoters != 3 {
			t.Errorf("settings: %+v, %v", s, err)
		}
		c.Dial("bob", n1)
		if r := c.Route(n2, "bob"); r.Node != "n1" {
			t.Errorf("bob is at %+v", r)
		}
		even := uint32(4)
		if _, err := n1.Parts().ChangeSettings(c.Ctx, admin.SettingsChange{TargetVoters: &even}); err == nil {
			t.Error("four voters were agreed on")
		}
		t.Log("one voter does not become two, but three")
		n3 := c.Join("n3", n2)
		c.AwaitVoters(3, n1, n2, n3)
		if _, err := n2.Parts().DemoteNode(c.Ctx, "n3", false); err != nil {
			t.Errorf("demote: %v", err)
		}
		c.AwaitVoters(2, n1, n2)
		if _, err := n3.Parts().PromoteNode(c.Ctx, "n3"); err != nil {
			t.Errorf("promote: %v", err)
		}
		c.AwaitVoters(3, n1, n2)
		for _, n := range []*node.Node{n2, n3} { // a leader hands over first
			// on a busy machine another node may win, or n may lose the lead again
			c.Until(n.Name()+" leads", func() error {
				if _, err := n1.Parts().TransferLeadership(c.Ctx, n.Name()); err != nil {
					return err
				}
				if l := c.Leader(n1, n2, n3); l != n {
					return fmt.Errorf("%s leads", l.Name())
				}
				return nil
			})
		}
		if _, err := n1.Parts().DemoteNode(c.Ctx, "n3", false); err != nil {
			t.Errorf("demoting the leader: %v", err)
		}
		c.AwaitVoters(2, n1, n2)
	})
}

// The founder decides the timings. Other nodes learn the timings, and refuse a flag that
// contradicts them.
func TestTimingsAreTheFounders(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		cfg := c.Joining("n2", n1)
		cfg.Timings = node.Timings{Lease: testcluster.Fast.Lease + time.Second}
		refused(c, cfg, "--lease is 6s, but this cluster was bootstrapped with 5s: leave the flag out")
		if members := n1.Parts().Table.Nodes(); len(members) != 1 {
			t.Errorf("the refused node is a member: %+v", members)
		}
		cfg.Timings = node.Timings{}
		n2 := c.StartNode(cfg)
		if n2.Parts().Timings != testcluster.Fast {
			t.Errorf("the joiner goes by %+v", n2.Parts().Timings)
		}
		c.Stop(n2)
		cfg.Timings = node.Timings{Quiet: time.Minute}
		refused(c, cfg, "--quiet")
		cfg.Timings = node.Timings{Heartbeat: testcluster.Fast.Heartbeat}
		if n2 = c.StartNode(cfg); n2.Parts().Timings != testcluster.Fast {
			t.Errorf("after a restart it goes by %+v", n2.Parts().Timings)
		}
	})
}

// Two nodes change different settings one after the other. The first change survives, although the
// second node's table may not have it yet.
func TestSettingsChangedAtTwoNodes(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Found("n1")
		n2 := c.Join("n2", n1)
		five, reject, class := uint32(5), "reject", true
		for _, change := range []struct {
			at *node.Node
			admin.SettingsChange
		}{
			{n1, admin.SettingsChange{TargetVoters: &five}},
			{n2, admin.SettingsChange{DuplicateLogin: &reject}},
			{n1, admin.SettingsChange{OnePerClass: &class}},
		} {
			if _, err := change.at.Parts().ChangeSettings(c.Ctx, change.SettingsChange); err != nil {
				t.Fatal(err)
			}
		}
		want := admin.Settings{TargetVoters: five, DuplicateLogin: reject, OnePerClass: class}
		if got, err := n1.Parts().Settings(c.Ctx); err != nil || got != want {
			t.Errorf("settings: %+v, %v, want %+v", got, err, want)
		}
	})
}
