package bench

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"imroute/cli/dev"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

// makePrivate makes a group for members only, and adds the clients of the fleets as a back end would.
// own is nil if --addr named the cluster.
func (o *runOptions) makePrivate(ctx context.Context, own *dev.Cluster, group string, fleets ...*fleet) error {
	api, err := o.adminOf(own)
	if err != nil {
		return err
	}
	defer api.Close()
	if _, err := api.SetGroup(ctx, group, admin.GroupChange{Access: admin.AccessMembers}); err != nil {
		return fmt.Errorf("make the group private: %w", err)
	}
	g, all := errgroup.WithContext(ctx)
	g.SetLimit(addAtOnce)
	for _, f := range fleets {
		for i := range f.clients {
			g.Go(func() error { return api.AddMember(all, group, wire.ClientID{ID: f.id(i)}) })
		}
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("add a member to the group: %w", err)
	}
	return nil
}

// addAtOnce is the number of parallel calls of the admin API.
const addAtOnce = 32

func (o *runOptions) adminOf(own *dev.Cluster) (*admin.Client, error) {
	if own != nil {
		return kit.Target{Admin: []string{own.Nodes()[0].Admin}}.Dial(o.App)
	}
	target, err := o.AdminTarget(false)
	if err != nil {
		return nil, err
	}
	return target.Dial(o.App)
}
