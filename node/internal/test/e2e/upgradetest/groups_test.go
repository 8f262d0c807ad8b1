//go:build ci || long

package upgradetest

import (
	"strings"
	"testing"

	"imroute/node/internal/test/kit/release"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
)

// withGroups returns a cluster that 0.8.0 has founded, and that has been upgraded node by node. Ann is a member
// of each group, and bob of none.
func withGroups(t *testing.T, flags ...string) *cluster {
	c := found(t, release.Last, flags...)
	c.old.run("group", "set", "board", "--access", "members")
	c.old.run("group", "set", "lobby", "--access", "open")
	for _, group := range []string{"board", "lobby", "plans"} {
		c.old.run("group", "add", group, "ann")
	}
	for _, n := range c.nodes {
		c.restart(n, c.new).prints(ready)
	}
	c.new.awaitNodes(3)
	return c
}

// bobMayWrite expects the groups in which he may, and that ann may write in all.
func (c *cluster) bobMayWrite(want ...string) {
	c.t.Helper()
	var got []string
	for i, group := range []string{"board", "lobby", "plans"} {
		send := []string{"client", "send", "--group", group, "--keep", "hello"}
		c.new.run(c.as("ann", c.nodes[i], send...)...)
		if _, err := c.new.try(c.as("bob", c.nodes[i], send...)...); err == nil {
			got = append(got, group)
		} else {
			check(c.t, testcluster.IsError(err, "is private"))
		}
	}
	same(c.t, "bob's groups", got, want)
}

func TestUpgradeNeedsAChoiceForGroups(t *testing.T) {
	eachStore(t, func(t *testing.T, flags ...string) {
		c := withGroups(t, flags...)
		c.new.background(c.as("meter", c.nodes[1], "client", "connect", "--group", "ticker")...).prints("connected as meter")
		_, err := c.new.try("cluster", "upgrade")
		check(t, testcluster.IsError(err, "plans, ticker", "--groups private"))
		if strings.Contains(err.Error(), "board") || strings.Contains(err.Error(), "lobby") {
			t.Errorf("a group with a setting is listed: %v", err)
		}
		same(t, "the level", c.new.awaitNodes(3).FeatureLevel, raftfsm.PrivateFeatureLevel-1)
		c.bobMayWrite("lobby", "plans")

		c.new.run("cluster", "upgrade", "--groups", "private")
		c.bobMayWrite("lobby")
	})
}

func TestUpgradeCanKeepGroupsOpen(t *testing.T) {
	c := withGroups(t)
	c.new.run("cluster", "upgrade", "--groups", "open")
	same(t, "the level", c.new.awaitNodes(3).FeatureLevel, raftfsm.MaxFeatureLevel)
	c.bobMayWrite("lobby", "plans")
}
