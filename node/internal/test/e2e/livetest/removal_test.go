package livetest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/test/kit/simnet"
	"imroute/node/internal/test/kit/testcluster"
)

// A client learns that a group was closed, whatever point its login and its join have reached.
func TestGroupClosedDuringLogin(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	var fullLogin []string // a further group needs a join frame
	for i := range 64 {
		fullLogin = append(fullLogin, fmt.Sprint("a", i))
	}
	for name, test := range map[string]struct {
		others  []string
		joined  bool // by another client, so that the join is answered at once
		changes []func(*node.Config)
	}{
		"the join is answered with the registration": {},
		"the join is answered before the welcome":    {joined: true},
		"the join is answered after the welcome":     {changes: []func(*node.Config){testcluster.WithMQTT}},
		"the join follows the welcome":               {others: fullLogin},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
				_, n, _ := c.Three(test.changes...)
				ann := c.Dial("ann", n)
				c.Net.SetAll(simnet.Path{Delay: 10 * time.Millisecond})
				for delay := time.Duration(0); delay < 150*time.Millisecond; delay += 10 * time.Millisecond {
					group := fmt.Sprint("lobby-", delay)
					if test.joined {
						ann.Joins(group)
					}
					closeDuringLogin(t, c, n, group, test.others, delay)
				}
			})
		})
	}
}

// closeDuringLogin closes a group some time after a new client has begun to join it.
func closeDuringLogin(t *testing.T, c *testcluster.Cluster, n *node.Node, group string, others []string, delay time.Duration) {
	topics, topic := n.Parts().Routed.Topics, wire.Topic{Kind: wire.TopicGroup, Name: group}
	before := topics.Count(topic)
	var closing sync.WaitGroup
	t.Cleanup(closing.Wait)
	closing.Go(func() {
		for topics.Count(topic) == before && t.Context().Err() == nil {
			time.Sleep(time.Millisecond)
		}
		time.Sleep(delay)
		topics.Clear(topic, wire.GroupClosed, "over")
	})
	left := make(chan string, 2)
	cfg, bob := testcluster.DialConfig("bob-"+group, n)
	cfg.Groups = append(slices.Clone(others), group)
	cfg.OnLeft = func(group string, why *wire.Error) { left <- fmt.Sprint(group, " ", why.Code, " ", why.Text) }
	c.Must(c.TryDial(cfg, bob))
	defer bob.HangUp()
	select {
	case got := <-left:
		raced := len(others) > 0 && strings.HasPrefix(got, group+" left ") // with the answer to the join frame
		if got != group+" group_closed over" && !raced || slices.Contains(bob.Groups(), group) {
			t.Errorf("%s: the client was told %q, and is in %v", group, got, bob.Groups())
		}
	case <-time.After(patience):
		t.Fatalf("%s: the client was not told", group)
	}
}

func TestJoinRefusedAfterItsCallHasEnded(t *testing.T) {
	testcluster.NeedsVirtualTime(t)
	testcluster.Simulated(t, func(t *testing.T, c *testcluster.Cluster) {
		_, n, _ := c.Three()
		left := make(chan string, 1)
		cfg, bob := testcluster.DialConfig("bob", n)
		cfg.OnLeft = func(group string, _ *wire.Error) { left <- group }
		c.Must(c.TryDial(cfg, bob))
		c.Net.SetAll(simnet.Path{Delay: 20 * time.Millisecond})
		ctx, cancel := context.WithTimeout(c.Ctx, 30*time.Millisecond)
		defer cancel()
		if err := bob.Join(ctx, "lobby"); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("the join ended with %v", err)
		}
		n.Parts().Routed.Topics.Clear(wire.Topic{Kind: wire.TopicGroup, Name: "lobby"}, wire.GroupClosed, "")
		select {
		case <-left:
		case <-time.After(patience):
			t.Fatal("the client was not told")
		}
	})
}
