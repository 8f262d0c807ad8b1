package membertest

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
)

func awaitRole(c *testcluster.Cluster, at *node.Node, id wire.NodeID, role raftfsm.Role) {
	c.Until(fmt.Sprint("the role ", role), func() error {
		row, _ := at.Parts().Table.Node(id)
		voters, err := at.Parts().Store.Voters()
		if votes := slices.Contains(voters, id); row.Role != role || votes == (role == raftfsm.RoleNonVoter) {
			return fmt.Errorf("the role is %v, and the voters are %v, %v", row.Role, voters, err)
		}
		return nil
	})
}

// The node has given up its vote, and is down when its drain is cancelled.
func TestLeaveCancelledBeforeARestart(t *testing.T) {
	for _, former := range []raftfsm.Role{raftfsm.RoleAuto, raftfsm.RoleVoter} {
		t.Run(former.String(), func(t *testing.T) {
			testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
				n1, _, n3 := c.Three()
				if former == raftfsm.RoleVoter {
					_, err := n3.Parts().PromoteNode(c.Ctx, "n3")
					c.Must(err)
				}
				n3.Parts().Member.DelayLeave = func() bool { return true } // delays the removal
				_, err := n3.Parts().LeaveNode(c.Ctx, "n3", false)
				c.Must(err)
				awaitRole(c, n1, n3.ID(), raftfsm.RoleNonVoter)
				c.Stop(n3)
				_, err = n1.Parts().DrainNode(c.Ctx, "n3", admin.DrainRequest{Cancel: true})
				c.Must(err)

				n3 = c.StartNode(c.Config("n3"))
				awaitRole(c, n1, n3.ID(), former)
				c.Until("n3 forgets the leave", func() error {
					if n3.Parts().Dir.HasSecret("former-role.txt") {
						return errors.New("its folder has the role")
					}
					return nil
				})
			})
		})
	}
}

// A leave that begins with a non-voter restores a role only if an interrupted leave has recorded one.
func TestCancelledLeaveOfANonVoter(t *testing.T) {
	for name, want := range map[string]raftfsm.Role{"demoted": raftfsm.RoleNonVoter, "interrupted": raftfsm.RoleAuto} {
		t.Run(name, func(t *testing.T) {
			testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
				n1, _, n3 := c.Three()
				dir := n3.Parts().Dir
				_, err := n3.Parts().DemoteNode(c.Ctx, "n3", false)
				c.Must(err)
				awaitRole(c, n3, n3.ID(), raftfsm.RoleNonVoter)
				if name == "interrupted" {
					c.Must(dir.SetSecret("former-role.txt", []byte("auto\n")))
				}
				asked := make(chan struct{})
				noteAsked := sync.OnceFunc(func() { close(asked) })
				n3.Parts().Member.DelayLeave = func() bool {
					noteAsked()
					return true
				}
				c.Must(n3.Parts().Member.Leave(n1.ID()))
				<-asked
				_, err = n1.Parts().DrainNode(c.Ctx, "n3", admin.DrainRequest{Cancel: true})
				c.Must(err)

				c.Until("n3 forgets the leave", func() error {
					if was, err := dir.Leaving(); was != "" || dir.HasSecret("former-role.txt") {
						return fmt.Errorf("its folder says %q, %v", was, err)
					}
					return nil
				})
				awaitRole(c, n1, n3.ID(), want)
			})
		})
	}
}
