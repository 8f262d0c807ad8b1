package testcluster

import (
	"fmt"
	"strings"

	"imroute/node"
)

// IsError returns nil if err has all of these texts.
func IsError(err error, want ...string) error {
	if err == nil {
		return fmt.Errorf("no error, want one with %q", want)
	}
	for _, w := range want {
		if !strings.Contains(err.Error(), w) {
			return fmt.Errorf("%w: does not say %q", err, w)
		}
	}
	return nil
}

// Hops returns how many messages a node has sent to others.
func Hops(n *node.Node) (sum uint64) {
	for _, p := range n.Parts().Mesh.Peers() {
		for _, l := range p.Lanes {
			sum += l.LastSeq
		}
	}
	return sum
}

// Verify checks that all nodes have the same table.
func (c *Cluster) Verify(at *node.Node) {
	c.T.Helper()
	v, err := at.Parts().VerifyTables(c.Ctx)
	if err != nil || !v.Agree {
		c.T.Errorf("tables: %+v, %v", v, err)
	}
}
