package faults

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/pgrig"
)

// database is the PostgreSQL of a cluster, with the fewest rights.
type database struct {
	primary, standby *pgrig.Server
	ways             []*pgrig.Network // from each node to the primary
}

// resumed is the promised time until messages are stored again, once a node could store them.
func resumed(Timings) time.Duration { return 10 * time.Second }

// postgresFaults are faults of the database, and of the nodes that use one.
func postgresFaults() []Fault {
	all := []Fault{
		{Name: "only the writer loses the database", Do: writerLosesDatabase, Bound: resumed},
		{Name: "the primary crashes, and its default is synchronous_commit=off", Do: primaryCrashes, Bound: resumed},
		{Name: "the right to insert is revoked", Do: rightRevoked, Bound: resumed},
		{
			Name: "the primary falls silent, its standby is promoted", Do: primaryFallsSilent, Bound: resumed, once: true,
			Options: Options{prepare: (*Cluster).addDatabaseWithStandby},
		},
		withOptions(one("kill -9 the writer, restarted at once, behind PgBouncer", (*Cluster).Writer, servedLeader, fromStart((*Node).Restart), nil),
			Options{prepare: (*Cluster).addDatabaseWithBouncer}, nil),
	}
	for i := range all {
		f := &all[i]
		if f.Options.prepare == nil {
			f.Options.prepare = (*Cluster).addDatabase
		}
		f.Name, f.Load, f.Skip = "PostgreSQL: "+f.Name, storedLoad(), pgrig.Missing
		f.Heal = awaitNoTrouble
		f.Options.Timings = CalmTimings() // a chance election would do the work of the handover
	}
	return all
}

func (c *Cluster) startDatabase(t testing.TB) *pgrig.Server {
	s := pgrig.Start(t)
	s.AddPoorUser()
	// A commit that does not wait then stays in memory for long.
	s.Exec("alter system set synchronous_commit = off", "alter system set wal_writer_delay = '10s'", "select pg_reload_conf()")
	c.db = &database{primary: s}
	return s
}

// addDatabase gives each node its own way to a new server.
func (c *Cluster) addDatabase(t testing.TB) {
	s := c.startDatabase(t)
	for _, n := range c.Nodes {
		way := s.Network()
		c.db.ways, n.args = append(c.db.ways, way), append(n.args, "--store", way.URL("poor"))
	}
}

func (c *Cluster) addDatabaseWithBouncer(t testing.TB) {
	c.args = append(c.args, "--store", c.startDatabase(t).Bouncer("poor").URL("poor"))
}

// addDatabaseWithStandby names both servers to the nodes, the primary first.
func (c *Cluster) addDatabaseWithStandby(t testing.TB) {
	s := c.startDatabase(t)
	c.db.standby, c.db.ways = s.Standby(), []*pgrig.Network{s.Network()}
	c.args = append(c.args, "--store", "postgres://poor@"+c.db.ways[0].Addr+","+c.db.standby.Network().Addr+"/postgres")
}

func writerLosesDatabase(t testing.TB, c *Cluster) time.Duration {
	writer := c.Writer(t)
	logged := len(writer.wholeLog(t))
	c.db.ways[writer.Index].Silence(true)
	defer c.db.ways[writer.Index].Silence(false)
	o := &outage{Over: Now(), Cause: "cannot store messages"}
	c.watchOperators(t, o, writer, logged)
	c.awaitStored(t, wire.Stored, o.Over)
	return c.noteOutage(o)
}

func primaryCrashes(t testing.TB, c *Cluster) time.Duration {
	writer := c.Writer(t)
	logged := len(writer.wholeLog(t))
	c.db.primary.Stop()
	o := &outage{Cause: "the database", Total: true}
	c.watchSenders(t, o)
	c.watchOperators(t, o, writer, logged)
	c.db.primary.Run()
	o.Over = Now()
	return c.noteOutage(o)
}

func rightRevoked(t testing.TB, c *Cluster) time.Duration {
	writer := c.Writer(t)
	logged := len(writer.wholeLog(t))
	c.db.primary.Exec("revoke insert on imroute.change from poor")
	o := &outage{Cause: "permission denied", Total: true}
	c.watchSenders(t, o)
	c.watchOperators(t, o, writer, logged)
	c.db.primary.Exec("grant insert on imroute.change to poor")
	o.Over = Now()
	return c.noteOutage(o)
}

func primaryFallsSilent(_ testing.TB, c *Cluster) time.Duration {
	c.db.ways[0].Silence(true)
	c.db.standby.Promote()
	return c.noteOutage(&outage{Over: Now()})
}

// awaitNoTrouble waits until every node has noticed the end of an outage, which takes it up to one
// probe longer than storing does. A node that has not would take the next outage for the same one,
// and log nothing.
func awaitNoTrouble(t testing.TB, c *Cluster) {
	t.Helper()
	c.Await(t, "all nodes to report that the database works", recoverWait, func(ctx context.Context) error {
		s, err := c.running(t).admin.StoreStatus(ctx)
		if err != nil {
			return err
		}
		for _, n := range s.Nodes {
			if n.Error != "" {
				return fmt.Errorf("%s: %s", n.Name, n.Error)
			}
		}
		return nil
	})
}

func (c *Cluster) noteOutage(o *outage) (over time.Duration) {
	c.outages = append(c.outages, o)
	return o.Over
}

// namedWithin limits the wait for a cause to be named.
const namedWithin = 20 * time.Second

var errUnnamed = errors.New("the cause is not named")

// watchSenders notes what a sender is told, until that names the cause.
func (c *Cluster) watchSenders(t testing.TB, o *outage) {
	t.Helper()
	from := c.Dial(t, "probe", c.Nodes...)
	defer closeNow(from)
	_ = awaitErr(namedWithin, func(context.Context) error { // checkOutage judges
		result := make(chan Stored, 1)
		c.store(from, Stored{From: "probe", To: readers[0]}, "probe", time.Second, func(m Stored) { result <- m })
		m := <-result
		c.history.noteStored(m)
		if o.Senders = m.Why; !strings.Contains(o.Senders, o.Cause) {
			return errUnnamed
		}
		return nil
	})
}

// watchOperators notes the health of the cluster and a node's log after the first logged bytes, until
// both name the cause.
func (c *Cluster) watchOperators(t testing.TB, o *outage, n *Node, logged int) {
	t.Helper()
	_ = awaitErr(namedWithin, func(ctx context.Context) error { // checkOutage judges
		if s, err := n.admin.ClusterStatus(ctx); err == nil {
			o.Health = strings.Join(s.Problems, "; ")
		}
		o.Log = n.wholeLog(t)[logged:]
		if !strings.Contains(o.Health, o.Cause) || !strings.Contains(o.Log, o.Cause) {
			c.Wait(200 * time.Millisecond)
			return errUnnamed
		}
		return nil
	})
}
