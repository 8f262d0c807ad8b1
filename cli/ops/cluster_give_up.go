package ops

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/admin"
)

type giveUpOptions struct {
	*kit.App
	backup   string
	noBackup bool
	cancel   bool
}

func newClusterGiveUpCmd(a *kit.App) *cobra.Command {
	o := &giveUpOptions{App: a}
	c := &cobra.Command{
		Use: "give-up", Short: "Give this cluster up for another one with its name and secret", Args: kit.Args(0),
		Long: `A network split can leave two clusters with the same name and secret. If they meet and each has
data that the other lacks, both keep serving, and "cluster health" shows the data of each. Run give-up at a node
of the cluster that you want to discard. Its nodes set their data aside and join the other cluster, and its
clients follow. The data is not merged, so the command needs --backup or --no-backup. The cluster stores nothing
from the start of the backup on. If the command is killed meanwhile, run it again, or with --cancel.

Release 0.9.0 stopped one of the two clusters. Give that one up in the same way. To keep it instead,
run give-up --cancel there, and then give up the other.`,
		Example: "  imctl cluster give-up --backup second.backup",
		RunE:    func(cmd *cobra.Command, _ []string) error { return o.run(cmd.Context()) },
	}
	flagkind.File(c.Flags(), &o.backup, "backup", "first write a backup of this cluster to this file, as \"cluster backup\" does")
	c.Flags().BoolVar(&o.noBackup, "no-backup", false, "make no backup")
	c.Flags().BoolVar(&o.cancel, "cancel", false, "resume a cluster that has stopped serving or storing")
	return c
}

func (o *giveUpOptions) run(ctx context.Context) error {
	switch {
	case o.cancel && (o.backup != "" || o.noBackup):
		return kit.Usage("", "--cancel takes neither --backup nor --no-backup")
	case o.cancel:
		return o.choose(ctx, (*admin.Client).ResumeCluster, "the cluster goes on")
	case o.backup == stdio:
		return kit.Usage("name a file", "--backup cannot write to the standard output")
	case o.noBackup == (o.backup != ""):
		return kit.Usage("the other cluster does not get this one's data", "give either --backup FILE or --no-backup")
	}
	status, err := kit.Call(ctx, o.App, (*admin.Client).ClusterStatus)
	if err != nil {
		return err
	}
	for _, problem := range status.Problems {
		o.Note("%s", problem)
	}
	// Copies of one data folder have the same id and names, so only the address tells them apart.
	self, err := kit.Call(ctx, o.App, func(c *admin.Client, ctx context.Context) (admin.NodeDetail, error) { return c.Node(ctx, status.Node) })
	if err != nil {
		return err
	}
	if err := o.Confirm(ctx, fmt.Sprintf("give up cluster %s, which has node %s at %s?", status.ClusterID, status.Node, self.Mesh)); err != nil {
		return err
	}
	var prepared admin.GiveUpOffer
	if o.backup != "" {
		if prepared, err = o.backUp(ctx); err != nil {
			return err
		}
		o.Note("the backup is in %s", o.backup)
	}
	giveUp := func(c *admin.Client, ctx context.Context) (admin.ClusterChoice, error) {
		return c.GiveUpCluster(ctx, prepared)
	}
	return o.choose(ctx, giveUp, "the nodes join the other cluster")
}

// backUp stops the cluster's durable changes, and writes the backup. After a failure, the cluster stores again.
func (o *giveUpOptions) backUp(ctx context.Context) (admin.GiveUpOffer, error) {
	prepared, err := kit.Call(ctx, o.App, (*admin.Client).PrepareGiveUp)
	if err != nil {
		return prepared, err
	}
	err = (&backupOptions{App: o.App, file: o.backup, quiet: true}).run(ctx)
	if err != nil && prepared.ID != 0 {
		if _, stuck := kit.Call(context.WithoutCancel(ctx), o.App, (*admin.Client).ResumeCluster); stuck != nil {
			o.Note("the cluster may still store nothing (%v): run the command again, or with --cancel", stuck)
		}
	}
	return prepared, err
}

func (o *giveUpOptions) choose(ctx context.Context, call func(*admin.Client, context.Context) (admin.ClusterChoice, error), outcome string) error {
	return kit.Show(ctx, o.App, call, func(choice admin.ClusterChoice) {
		o.Printf("%s\n", outcome)
		if len(choice.Missed) > 0 {
			o.Printf("no answer from %s: run the command at each of them once it is up\n", strings.Join(choice.Missed, ", "))
		}
	})
}
