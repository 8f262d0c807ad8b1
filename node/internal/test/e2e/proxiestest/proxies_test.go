package proxiestest

import (
	"fmt"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/api"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/internal/transport"
)

// TestAssignBehindProxy: a node's own ports are plain, and only the proxy's address is encrypted.
func TestAssignBehindProxy(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		for advertise, want := range map[string]string{
			"chat.example.com:443":         "wss://chat.example.com:443/v1/ws",
			"https://example.com":          "wss://example.com/v1/ws",
			"wss://example.com/chat/v1/ws": "wss://example.com/chat/v1/ws",
		} {
			n := c.Found(fmt.Sprint("n", len(c.Running())), func(cfg *node.Config) {
				cfg.Dev, cfg.ClientTLS.ByProxy, cfg.ClientWS.Advertise = false, true, advertise
			})
			for via, want := range map[string]string{transport.WS: want, transport.TCP: "tcp://" + n.Bound().ClientTCP} {
				var url string
				c.Until("an assignment", func() error {
					a, err := n.Parts().Assign(c.Ctx, api.AssignQuery{Client: wire.ClientID{ID: "ann"}, Transport: via})
					url = a.URL
					return err
				})
				if url != want {
					t.Errorf("%s: %s, want %s", via, url, want)
				}
			}
		}
	})
}
