package storetest

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// The backup is always that of the nodes' own store, so the test in PostgreSQL is a move.
func TestWorkSurvivesARestore(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		declare := func(n *node.Node, handle func(node.Message)) {
			open := func(context.Context, *node.Held) (node.Handler, error) { return node.Handler{Message: handle}, nil }
			c.Must(n.Declare(c.Ctx, node.Kind{Pattern: "job-*", Sync: &node.Sync{MaxAttempts: 1}, Open: open}))
		}
		send := func(n *node.Node, to, text string) {
			_, err := n.Send(c.Ctx, to, []byte(text), client.KeepOnce(text))
			c.Must(err)
		}
		former, begun := c.Found("former"), make(chan string, 4)
		send(former, "job-1", "set aside")
		send(former, "job-2", "stuck")
		send(former, "job-2", "waiting")
		stuck := make(chan struct{})
		declare(former, func(m node.Message) {
			if begun <- string(m.Payload); string(m.Payload) == "stuck" {
				<-stuck
			}
			m.Refuse(errors.New("no such order"))
		})
		<-begun
		<-begun
		c.AwaitProblem(former, "are set aside: 1.")
		backup := c.Backup(former)
		close(stuck)
		c.Stop(former)

		n, done := c.Found("next", store), make(chan string, 4)
		api := c.API(n)
		c.Must(api.Restore(c.Ctx, bytes.NewReader(backup), int64(len(backup)), true))
		c.AwaitProblem(n, "are set aside: 1.")
		declare(n, func(m node.Message) { done <- string(m.Payload) })
		if got := <-done; got != "waiting" { // the only attempt at the message before it has been counted
			t.Fatalf("the first message is %q", got)
		}
		c.AwaitProblem(n, "are set aside: 2.")
		send(n, "absent", "cancelled")
		c.Must(n.CancelMessage(c.Ctx, "absent", "cancelled"))
		if status, err := n.MessageStatus(c.Ctx, "job-1", "set aside"); err != nil || status.Error != "no such order" {
			t.Errorf("%+v, %v", status, err)
		}
		_, err := api.RetryFailed(c.Ctx, admin.FailedSelection{Client: "job-1"})
		if c.Must(err); <-done != "set aside" {
			t.Error("another message was retried")
		}
	})
}
