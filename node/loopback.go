package node

import (
	"cmp"
	"context"
	"slices"

	"imroute/node/internal/cluster/discover"
)

// relaxOnLoopback fills in what a cluster needs no configuration for if no other machine can reach it.
func (c *Config) relaxOnLoopback() (err error) {
	d, bind := &c.Discover, cmp.Or(c.Mesh.Bind, DefaultConfig().Mesh.Bind)
	seeks := len(c.Join) > 0 && d.Cluster != "" && c.Token == "" && d.Mode != DiscoverOff
	if !seeks || !discover.OnLoopback(slices.Concat(c.Join, []string{bind, cmp.Or(c.Mesh.Advertise, bind)})...) {
		return nil
	}
	// Elsewhere, a node that lists only itself may have lost its disk, and be cut off from the members that it once
	// had. Here those are on the same machine, and announce themselves to it before its wait is over.
	join, _ := discover.Expand(context.Background(), nil, c.Join) // only adds default ports
	if d.Expect == 0 && slices.Equal(join, []string{bind}) {
		d.Expect = 1
	}
	if d.Secret == "" {
		d.Secret, err = discover.LocalSecret()
	}
	return err
}
