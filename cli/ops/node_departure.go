package ops

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/datadir"
)

// departure finds out whether a node has left. No single source suffices: the node stops, its admin
// token becomes invalid, and the admin ports of the others may be out of reach.
type departure struct {
	node       admin.Node
	asked      *admin.Client // took the request; the caller closes it
	others     *admin.Client
	itself     *admin.Client
	tokenFiles []string // may be in the node's data folder
}

// lookTimeout keeps one silent address from hiding the other sources.
const lookTimeout = 3 * time.Second

func watchDeparture(ctx context.Context, a *kit.App, c *admin.Client, n admin.Node, tokenFile string) (*departure, error) {
	d := &departure{node: n, asked: c, tokenFiles: []string{kit.Absolute(tokenFile)}}
	remembered, _ := kit.ReadContextFile(a.ContextPath()) // --addr works without one
	for _, cluster := range remembered.Contexts {
		d.tokenFiles = append(d.tokenFiles, cluster.TokenFiles...)
	}
	t, err := a.AdminTarget(true)
	if err != nil {
		return nil, err
	}
	if n.Admin != "" {
		t.Admin = []string{t.AdminAddr(n)}
	}
	if d.itself, err = t.Dial(a); err != nil {
		return nil, err
	}
	if d.others, err = others(ctx, a, c, n); err != nil {
		d.itself.Close()
		return nil, err
	}
	return d, nil
}

func (d *departure) close() {
	d.others.Close()
	d.itself.Close()
}

// look tells whether the node has left, and updates d.node if not. It fails if no node answers.
func (d *departure) look(ctx context.Context) (left bool, err error) {
	if slices.ContainsFunc(d.tokenFiles, d.notedBeside) {
		return true, nil
	}
	refused := false
	for _, c := range []*admin.Client{d.others, d.asked} {
		var nodes []admin.Node
		if nodes, err = listNodes(ctx, c); err != nil {
			refused = refused || admin.IsUnauthorized(err)
			continue
		}
		i := slices.IndexFunc(nodes, func(n admin.Node) bool { return n.ID == d.node.ID })
		if i >= 0 {
			d.node = nodes[i]
		}
		return i < 0, nil
	}
	// The token was valid a moment ago. If the node has stopped too, the token was the node's own.
	if refused {
		_, own := listNodes(ctx, d.itself)
		answer, ok := errors.AsType[*admin.Error](own)
		if admin.IsUnreachable(own) || ok && answer.Code == wire.NotMember {
			return true, nil
		}
	}
	return false, err
}

// notedBeside tells whether a token's file is in a data folder that records the node's departure.
func (d *departure) notedBeside(tokenFile string) bool {
	id, err := kit.ReadSecret(filepath.Join(tokenFile, "..", "..", string(datadir.Left)))
	return err == nil && id == d.node.ID.String()
}

func listNodes(ctx context.Context, c *admin.Client) ([]admin.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	return c.Nodes(ctx)
}
