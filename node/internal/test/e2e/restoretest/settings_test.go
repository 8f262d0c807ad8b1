package restoretest

import (
	"fmt"
	"slices"
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// TestHealthNamesTheOddNode: a node has come back without some of its flags.
func TestHealthNamesTheOddNode(t *testing.T) {
	const secret = "a-secret-of-this-test"
	c := testcluster.Start(t, 3, func(cfg *node.Config) {
		if cfg.Name != "n3" {
			cfg.Webhook.MessageURL, cfg.Webhook.Secret = "http://127.0.0.1:1/"+secret, secret // no message is sent
		}
	})
	c.AwaitRedundancy(t)
	want := []string{
		"the nodes' settings of hooks differ: --message-webhook is missing on node n3, unlike on nodes n1, n2. Give all nodes the same",
		"the nodes' settings of webhooks differ: --webhook-secret is missing on node n3, unlike on nodes n1, n2. Give all nodes the same",
	}
	wait.For(t, "the hints", func() error {
		st, err := c.Admin.ClusterStatus(t.Context())
		if err == nil && (!slices.Equal(st.Hints, want) || st.Health != admin.HealthOK) {
			err = fmt.Errorf("%s: %q, %q", st.Health, st.Problems, st.Hints)
		}
		return err
	})
}
