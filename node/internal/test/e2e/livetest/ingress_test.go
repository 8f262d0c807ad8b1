package livetest

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
)

// answers requests a path for host at the WebSocket port of n, and checks the status and a part of the body.
func answers(c *testcluster.Cluster, n *node.Node, host, path string, status int, part string) error {
	req, err := http.NewRequest(http.MethodGet, "http://"+n.Addrs().ClientWS+path, nil)
	if err != nil {
		return err
	}
	req.Host = host
	resp, err := c.HTTP().Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && (resp.StatusCode != status || !strings.Contains(string(body), part)) {
		err = fmt.Errorf("%s%s: %d %s", host, path, resp.StatusCode, body)
	}
	return err
}

func TestBehindAnIngress(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		const assign = "/v1/assign?client=x"
		n1, n2, n3 := c.Three(testcluster.WithMQTT, func(cfg *node.Config) { cfg.ProxyHost = "*.example.com" })
		c.Until("ready", func() error { return answers(c, n1, "", "/readyz", 200, "ok") })
		c.Must(
			answers(c, n1, "chat.example.com", assign, 200, `"addr":"wss://chat.example.com/v1/ws","url":"wss://chat.example.com/v1/ws"`),
			answers(c, n1, "Chat.Example.com:8443", assign, 200, `"url":"wss://Chat.Example.com:8443/v1/ws"`),
			answers(c, n1, "chat.example.com", assign+"&transport=tcp", 200, `"url":"wss://chat.example.com/v1/ws"`),
			answers(c, n1, "chat.example.com", assign+"&transport=mqtt", 404, "transport=ws"),
			answers(c, n1, "chat:7902", assign, 200, `"url":"ws://127.0.0.1:`),
			answers(c, n1, "chat:7902", assign+"&transport=tcp", 200, `"url":"tcp://127.0.0.1:`),
		)
		c.Stop(n2)
		c.Stop(n3)
		c.Until("not ready", func() error { return answers(c, n1, "", "/readyz", 503, "not ready") })
	})
}

func TestProxyHostKeepsAdvertisedAddresses(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1", func(cfg *node.Config) {
			cfg.ProxyHost, cfg.ClientTCP.Advertise = "chat.example.com", "tcp.example.com:7901"
		})
		c.Until("assigned", func() error {
			return answers(c, n, "chat.example.com", "/v1/assign?client=x&transport=tcp", 200, `"addr":"tcp.example.com:7901"`)
		})
	})
}
