package faults

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/testdata/kit/pgrig"
)

// clockFaults give nodes a wrong time of day, in both stores. Only the matrix has them: see builtShiftable.
func clockFaults() []Fault {
	embedded := Fault{
		Name: "wrong clocks: the writer jumps ahead and back, then all nodes boot in 1970", story: wrongClocks,
		Options: Options{Timings: CalmTimings(), prepare: (*Cluster).useShiftableClocks},
	}
	postgres := embedded
	postgres.Name, postgres.Skip = "PostgreSQL: "+embedded.Name, pgrig.Missing
	postgres.Options.prepare = func(c *Cluster, t testing.TB) {
		c.useShiftableClocks(t)
		c.addDatabase(t)
	}
	return []Fault{embedded, postgres}
}

func wrongClocks(t *testing.T, c *Cluster) (operations int) {
	const day = 24 * time.Hour
	w := c.Load(t, storedLoad())
	c.Await(t, "a ban", recoverWait, func(ctx context.Context) error {
		_, err := c.running(t).admin.Ban(ctx, wire.ClientID{ID: "mallory"}, day, "")
		return err
	})
	for _, offset := range []time.Duration{400 * day, -40 * day} { // the certificates are invalid at both
		w.Inject(t, Fault{Do: func(t testing.TB, c *Cluster) time.Duration {
			writer := c.Writer(t)
			writer.shiftClock(t, offset)
			c.tryToExpire(t, writer)
			writer.shiftClock(t, 0)
			return Now()
		}})
	}
	w.Inject(t, Fault{Do: bootIn1970})
	c.Await(t, "the ban, and right stamps on all changes", recoverWait, c.running(t).checkTimes)
	return w.Finish(t).Operations
}

func bootIn1970(t testing.TB, c *Cluster) time.Duration {
	for _, n := range c.Nodes {
		n.Kill(t)
		n.shiftClock(t, time.Until(time.Unix(60, 0)))
	}
	for _, n := range c.Nodes {
		n.Start(t)
	}
	for _, n := range c.Nodes {
		c.tryToExpire(t, n)
		n.shiftClock(t, 0)
	}
	return Now()
}

// tryToExpire waits until health names a node's clock, and then has retention run while the load goes on.
func (c *Cluster) tryToExpire(t testing.TB, wrong *Node) {
	api := c.Others(wrong)[0].admin
	c.Await(t, "health to name the clock of "+wrong.Name, recoverWait, func(ctx context.Context) error {
		st, err := api.ClusterStatus(ctx)
		if err == nil && !strings.Contains(fmt.Sprint(st.Problems), "node "+wrong.Name+": its clock") {
			err = fmt.Errorf("the problems are %q", st.Problems)
		}
		return err
	})
	c.Await(t, "a rule that keeps a day", recoverWait, func(ctx context.Context) error {
		return api.SetStoreRule(ctx, admin.StoreRule{AgeSeconds: 24 * 60 * 60})
	})
	c.Wait(2 * time.Second)
}

func (n *Node) checkTimes(ctx context.Context) error {
	bans, err := n.admin.Bans(ctx, nil)
	if err == nil && len(bans) != 1 {
		err = fmt.Errorf("the bans are %v", bans)
	}
	for page := (admin.ChangePage{More: true}); page.More && err == nil; {
		page, err = n.admin.Changes(ctx, admin.ChangeQuery{Since: page.Next, Limit: admin.MaxPage})
		for _, change := range page.Changes {
			if time.Since(change.Time).Abs() > time.Hour {
				return fmt.Errorf("change %d has the time %v", change.At, change.Time)
			}
		}
	}
	return err
}
