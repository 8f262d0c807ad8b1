package chattest

import (
	"context"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// Only the token names the tenant, so the client must learn it from the welcome.
func TestASenderRecognizesItsKey(t *testing.T) {
	w := &world{Cluster: testcluster.Start(t, 1, func(cfg *node.Config) { cfg.Dev = false }), t: t, tenant: "acme"}
	dial := func(user, device string) *client.Client {
		token, err := w.Admin.ClientToken(w.ctx(), w.id(user), time.Hour, auth.Lists{})
		w.check(err)
		c, err := client.Dial(w.ctx(), client.Config{
			Addrs: []string{w.Nodes[0].Addrs().ClientTCP}, Client: user + "/" + device, Token: token.Token,
			Timeout: wire.MaxTimeout, Sync: &client.Sync{},
		})
		w.check(err)
		t.Cleanup(func() { _ = c.Close(context.Background()) })
		return c
	}
	next := func(c *client.Client) client.Message {
		m, err := c.Receive(w.ctx())
		w.check(err)
		return m
	}
	keysOf := func(c *client.Client, m client.Message) []bool { return []bool{c.HasKey(m, "a"), c.HasKey(m, "b")} }

	phone := dial("ann", "phone")
	for _, key := range []string{"a", "b"} {
		_, err := phone.SendTo(w.ctx(), address("bob"), []byte("the same text"), client.KeepOnce(key))
		w.check(err)
	}
	w.same("live", keysOf(phone, next(phone)), "[true false]")
	w.same("live", keysOf(phone, next(phone)), "[false true]")
	w.check(phone.Close(w.ctx()))

	restarted, desk := dial("ann", "phone"), dial("ann", "desk")
	w.same("in the sync after a restart", keysOf(restarted, next(restarted)), "[true false]")
	page, err := restarted.History(w.ctx(), address("bob"), client.Page{})
	w.check(err)
	w.same("in the history", keysOf(restarted, page[1]), "[false true]")
	w.same("at another device, whose keys are its own", keysOf(desk, next(desk)), "[false false]")
}
