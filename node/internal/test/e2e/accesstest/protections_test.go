package accesstest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/internal/test/kit/testcluster"
)

func inProduction(cfg *node.Config) { cfg.Dev = false }

func withLoginHook(c *testcluster.Cluster) func(*node.Config) {
	url := c.Serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") }))
	return func(cfg *node.Config) { cfg.Webhook.LoginURL, cfg.Webhook.Secret = url, string(testcluster.HookSecret) }
}

// restartWith returns once the node has a lease, even if it is not ready.
func restartWith(c *testcluster.Cluster, name string, changes ...func(*node.Config)) *node.Node {
	former := c.Named(name)
	cfg := c.Again(name, former.Bound())
	c.Stop(former)
	for _, change := range append(changes, inProduction) {
		change(&cfg)
	}
	n, err := c.Open(cfg)
	c.Must(err)
	select {
	case <-n.Ready():
	case <-c.Ctx.Done():
		c.T.Fatalf("%s has got no lease", name)
	}
	return n
}

func logInAt(c *testcluster.Cluster, n *node.Node) error {
	token, err := n.Parts().ClientToken(c.Ctx, wire.ClientID{ID: "ann"}, time.Hour, auth.Lists{})
	c.Must(err)
	conn, err := c.DialContext(c.Ctx, "tcp", n.Addrs().ClientTCP)
	c.Must(err)
	defer conn.Close()
	id := fmt.Sprint("ann/", wire.NewID())
	f := wire.Frame{Type: wire.TypeLogin, Client: id, Token: token.Token, Instance: 1, Attempt: 1, Version: 1}
	_, err = conn.Write(wire.AppendFrame(nil, &f))
	in := wire.NewFrameReader(conn, 0)
	defer in.Close()
	c.Must(err, in.Next(&f))
	if f.Type == wire.TypeWelcome {
		return nil
	}
	return &wire.Error{Code: f.Code, Text: f.Text}
}

func awaitProtections(c *testcluster.Cluster, at *node.Node, want ...string) {
	c.T.Helper()
	c.Until(fmt.Sprint("the protections ", want), func() error {
		st, err := at.Parts().ClusterStatus(c.Ctx)
		if err == nil && !slices.Equal(st.Protections, want) {
			err = fmt.Errorf("the cluster has %q", st.Protections)
		}
		return err
	})
}

// Each step of adding a hook, moving it and removing it leaves all nodes open. Only a node that loses it closes.
func TestAHookIsChangedNodeByNode(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		c.Three(inProduction)
		roll := func(changes ...func(*node.Config)) {
			t.Helper()
			for _, name := range []string{"n1", "n2", "n3"} {
				c.AwaitHealthy(restartWith(c, name, changes...))
				for _, n := range c.Running() {
					c.Must(logInAt(c, n))
				}
			}
		}
		roll(withLoginHook(c))
		awaitProtections(c, c.Named("n1"), "login-webhook")
		moved := withLoginHook(c)
		roll(moved)

		n1, n3 := c.Named("n1"), restartWith(c, "n3")
		c.Must(refusedWith(logInAt(c, n3), wire.Draining, "lacks a setting"))
		c.AwaitProblem(n1, "node n3 is not ready: it admits no client, because it lacks the cluster's --login-webhook")
		c.AwaitHealthy(restartWith(c, "n3", moved))

		c.Must(n1.Parts().Unprotect(c.Ctx, "login-webhook"))
		if err := n1.Parts().Unprotect(c.Ctx, "login-webhook"); !admin.IsNotFound(err) {
			t.Errorf("removing it again: %v", err)
		}
		roll()
		awaitProtections(c, c.Named("n1"))
	})
}

func TestANodeIsReadyOnlyWithItsProtections(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		var readyLines atomic.Int32
		c.OnLog = func(line string) {
			if strings.Contains(line, "msg=ready ") {
				readyLines.Add(1)
			}
		}
		awaitProtections(c, c.Found("n1", inProduction, withLoginHook(c)), "login-webhook")
		n := restartWith(c, "n1")
		missing, reasons := n.WhyNotReady(), n.Parts().Ready().Reasons
		if readyLines.Load() != 1 || !strings.Contains(missing, "--login-webhook") || !slices.Contains(reasons, missing) {
			t.Errorf("two starts have logged ready %d times. The node misses %q, and its probe says %q", readyLines.Load(), missing, reasons)
		}
		c.Must(n.Parts().Unprotect(c.Ctx, "login-webhook"))
		c.Until("the second line", func() error {
			if lines := readyLines.Load(); lines != 2 {
				return fmt.Errorf("%d lines say ready", lines)
			}
			return nil
		})
	})
}

// A member that is down may lack the flag on purpose, and a program without listeners needs none.
func TestAFlagIsRecordedOnceNoMemberLacksIt(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		c.Three(inProduction)
		hook := func(cfg *node.Config) {
			cfg.Hooks.BeforeJoin = func(context.Context, node.PendingJoin) error { return nil }
		}
		c.AwaitHealthy(restartWith(c, "n1", hook))
		n2 := restartWith(c, "n2", hook)
		c.AwaitHealthy(n2)
		c.Join("program", n2, inProduction, func(cfg *node.Config) { cfg.ClientTCP.Bind, cfg.ClientWS.Bind = node.Off, node.Off })
		c.Stop(c.Named("n3"))
		n2.Parts().Protections.Record(c.Ctx)
		awaitProtections(c, n2)
		c.AwaitProblem(n2, "node n3 is down")
		c.Must(n2.Parts().RemoveNode(c.Ctx, "n3", true))
		c.Until("the record", func() error {
			return testcluster.IsError(fmt.Errorf("%q", n2.Parts().Table.Settings().Protections), "join-webhook")
		})
		c.AwaitReady(c.Named("program"))
	})
}

func TestARestoreBringsTheProtections(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		lost := c.Found("lost", inProduction, withLoginHook(c))
		awaitProtections(c, lost, "login-webhook")
		backup := c.Backup(lost)
		c.Stop(lost)

		n := c.Found("n1", inProduction)
		c.Must(logInAt(c, n), n.Parts().Restore(c.Ctx, bytes.NewReader(backup), false))
		c.Must(refusedWith(logInAt(c, n), wire.Draining, "lacks a setting"))
		c.Must(n.Parts().Unprotect(c.Ctx, "login-webhook"))
		c.Must(logInAt(c, n))
	})
}

func TestTheClusterSignsForAServer(t *testing.T) {
	c := testcluster.Parallel(t)
	n := c.Found("n1", inProduction)
	api := wire.ClientID{ID: "api"}
	ordinary, err := c.API(n).ClientToken(c.Ctx, api, time.Hour, auth.Lists{})
	c.Must(err)
	_, err = dialWith(c, n, api.ID, ordinary.Token)
	c.Must(refusedWith(err, wire.BadToken, "reserved"))
	server, err := c.API(n).ServerToken(c.Ctx, api, time.Hour, auth.Lists{})
	c.Must(err)
	mustDialWith(c, n, api.ID, server.Token)

	for scope, may := range map[string]bool{"tokens": false, "admin": true} {
		key, err := c.API(n).CreateAPIKey(c.Ctx, admin.APIKeyRequest{Scopes: []string{scope}})
		c.Must(err)
		backEnd, err := admin.NewClient(admin.ClientConfig{Addrs: []string{n.Addrs().Admin}, Token: key.Key, DialContext: c.DialContext})
		c.Must(err)
		t.Cleanup(backEnd.Close)
		_, err = backEnd.ClientToken(c.Ctx, wire.ClientID{ID: "ann"}, time.Hour, auth.Lists{})
		c.Must(err)
		if _, err = backEnd.ServerToken(c.Ctx, api, time.Hour, auth.Lists{}); (err == nil) != may || !may && !strings.Contains(err.Error(), `"admin"`) {
			t.Errorf("a key with the scope %s asks for a server's token: %v", scope, err)
		}
	}
}
