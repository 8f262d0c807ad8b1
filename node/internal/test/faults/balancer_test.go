package faults

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/node/internal/test/kit/proxytest"
	"imroute/testdata/kit/ports"
)

// TestKillBehindBalancer shows G8 for clients of both SDKs that know only the balancer, and cannot
// reach the addresses that the nodes advertise. The SDKs have their default timings.
func TestKillBehindBalancer(t *testing.T) {
	proxytest.Need(t, "node")
	for _, name := range proxytest.Names {
		t.Run(name, func(t *testing.T) {
			proxytest.Need(t, name)
			inner := proxytest.Silent(t)
			c := Start(t, Options{Timings: DefaultTimings(), Args: []string{"--advertise-client-ws", inner.Addr().String()}})
			proxy := c.behind(t, name)
			pages, programs := numbered("page", 9), numbered("program", 9)
			proxy.OpenPages(t, "", pages)
			for _, id := range programs {
				dialBalancer(t, proxy, id)
			}

			leader := c.Leader(t)
			victim := c.Others(leader)[0]
			asker := c.Dial(t, "asker", leader)
			defer asker.Close(t.Context())
			lost := append(clientsAt(t, victim, pages), clientsAt(t, victim, programs)...)
			killed := Now()
			victim.Kill(t)
			limit := stall + served(c.Timings)
			for _, id := range lost {
				c.Await(t, "a message to "+id, limit-(Now()-killed), func(context.Context) error {
					if code, _ := sendNow(asker, id, 200*time.Millisecond); code != wire.Delivered {
						return fmt.Errorf("it is answered %v", code)
					}
					return nil
				})
			}
			t.Logf("%q were reached %s after the kill", lost, seconds(Now()-killed))

			_ = inner.SetDeadline(time.Now().Add(100 * time.Millisecond))
			if conn, err := inner.Accept(); err == nil {
				_ = conn.Close()
				t.Error("a client has waited for an inner address")
			}
		})
	}
}

// behind starts a proxy with the manual's recipe. The admin ports of this cluster have no TLS.
func (c *Cluster) behind(t *testing.T, name string) proxytest.Proxy {
	ca, err := os.ReadFile(filepath.Join(c.Nodes[0].data, "identity", "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	recipe := strings.Replace(proxytest.Recipe(t, "../../../../docs", name), " check-ssl", "", 1)
	proxy := proxytest.Proxy{Name: name, Recipe: recipe, Front: ports.Free(t), CACert: ca}
	for _, n := range c.Nodes {
		proxy.Nodes = append(proxy.Nodes, wire.Addrs{ClientWS: n.ClientWS, Admin: n.AdminAddr})
	}
	proxy.Start(t)
	return proxy
}

func numbered(prefix string, count int) (ids []string) {
	for i := range count {
		ids = append(ids, fmt.Sprint(prefix, i))
	}
	return ids
}

func dialBalancer(t *testing.T, proxy proxytest.Proxy, id string) {
	ctx, cancel := context.WithTimeout(t.Context(), dialWait)
	defer cancel()
	cl, err := client.Dial(ctx, client.Config{
		Client: id, Addrs: []string{proxy.WebSocket()}, TLS: proxytest.Insecure, OnMessage: func(client.Message) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cl.Close(t.Context()) }) // the context has ended, so this waits for no node
}

// clientsAt returns those of ids that are connected to n. There must be some.
func clientsAt(t *testing.T, n *Node, ids []string) (here []string) {
	for _, id := range ids {
		r, err := routeOf(t.Context(), n, id)
		if err != nil {
			t.Fatal(err)
		}
		if r.Node == n.Name {
			here = append(here, id)
		}
	}
	if len(here) == 0 {
		t.Fatalf("the balancer gave none of %q to %s", ids, n.Name)
	}
	return here
}
