package ops

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/node/admin"
)

func newRaftCmd(a *kit.App) *cobra.Command {
	return kit.Group("raft", "Inspect Raft, the consensus protocol of the nodes",
		newRaftPeersCmd(a), newRaftTransferCmd(a), newRaftVerifyCmd(a), newRaftSnapshotCmd(a), newRaftRecoverCmd(a))
}

func newRaftPeersCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "peers", SuggestFor: []string{"leader", "voters"}, Short: "List the members of the Raft configuration", Args: kit.Args(0),
		RunE: kit.Ask(a, (*admin.Client).RaftPeers, func(p admin.RaftPeers) {
			t := kit.NewTable("NAME", "ID", "SUFFRAGE", "LEADER", "STATE", "APPLIED", "MESH")
			for _, m := range p.Peers {
				suffrage := "non-voter"
				if m.Voter {
					suffrage = "voter"
				}
				t.Row(m.Name, m.ID, suffrage, kit.YesNo(m.Leader), m.State, m.AppliedIndex, m.Mesh)
			}
			a.Print(t.String())
			a.Printf("leader %s, term %d, commit index %d, configuration of index %d\n", orNone(p.Leader), p.Term, p.CommitIndex, p.ConfigIndex)
		}),
	}
}

func newRaftSnapshotCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "snapshot", Short: "Make a node write a snapshot now", Args: kit.Args(0),
		RunE: kit.Ask(a, (*admin.Client).TakeSnapshot, func(r admin.SnapshotResult) {
			a.Printf("%s wrote snapshot %s: index %d, %s\n", r.Node, r.ID, r.Index, bytesText(r.Bytes))
		}),
	}
}

func newRaftTransferCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "transfer [NODE]", Short: "Hand leadership over, to NODE if given", Args: kit.Args(0, "NODE"), ValidArgsFunction: a.CompleteNodes(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.TransferResult, error) {
				return c.TransferLeadership(ctx, strings.Join(args, ""))
			}, func(r admin.TransferResult) {
				a.Printf("%s leads in term %d (before: %s)\n", r.Leader, r.Term, orNone(r.From))
			})
		},
	}
}

func newRaftVerifyCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "verify", Short: "Compare the tables of all nodes at the same index", Args: kit.Args(0),
		Long: `Each node computes a hash of its table at the same index. The exit code is 1 if two tables differ,
and 2 if all answers agree but a node did not answer.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			r, err := kit.Shown(cmd.Context(), a, (*admin.Client).VerifyTables, func(r admin.VerifyResult) {
				t := kit.NewTable("NAME", "INDEX", "HASH", "ERROR")
				for _, n := range r.Nodes {
					t.Row(n.Name, n.Index, n.Hash, n.Error)
				}
				a.Print(t.String())
				if r.Agree {
					a.Printf("all tables are the same at index %d\n", r.Index)
				}
			})
			if err != nil || r.Agree {
				return err
			}
			return disagreement(a, "tables", r.Nodes, func(n admin.VerifyNode) string { return n.Hash })
		},
	}
}

func orNone(s string) string { return cmp.Or(s, "none") }
