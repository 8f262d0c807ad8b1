package nodetest

import (
	"math/rand/v2"
	"net"
	"testing"
	"time"

	"imroute/node/webhook"
)

// webhookFaults are faults of the back end that receives the events. It always refuses some of them.
func webhookFaults() []Fault {
	all := []Fault{
		{Name: "the back end is slow, and more events wait than it takes in time", Do: slowBackEnd},
		writerDiesMeanwhile("the back end is down, the writer is killed", unavailable),
		writerDiesMeanwhile("the back end crashes, the writer is killed", crashing),
	}
	for i := range all {
		f := &all[i]
		f.Name, f.Options.prepare, f.Load = "webhooks: "+f.Name, (*Cluster).addBackEnd, storedLoad()
	}
	return all
}

// addBackEnd lets the nodes send their events about stored messages to a new back end.
func (c *Cluster) addBackEnd(t testing.TB) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c.backEnd = serveBackEnd(t, l)
	c.args = append(c.args, "--webhook", c.backEnd.url, "--webhook-secret", webhookSecret, "--webhook-events", webhook.Kept)
}

// backlog stores n messages whose events the back end would accept.
func (c *Cluster) backlog(t testing.TB, n int) {
	t.Helper()
	from := c.Dial(t, "backlog", c.Nodes...)
	defer closeNow(from)
	c.notify(from, rand.New(rand.NewPCG(c.Seed, uint64(Now()))), n, func() string { return textAccepted })
}

// slowBackEnd lets more events pile up than the slow back end handles before a request times out.
// They must arrive while it is still slow.
func slowBackEnd(t testing.TB, c *Cluster) time.Duration {
	c.backEnd.become(unavailable)
	c.backlog(t, 70)
	c.backEnd.become(slow)
	if err := c.backEnd.awaitEvents(recoverWait); err != nil {
		t.Error("with a slow back end,", err)
	}
	c.backEnd.become(working)
	return Now()
}

// writerDiesMeanwhile kills the writer while it holds events that the back end does not take. The
// next writer must send them.
func writerDiesMeanwhile(name string, meanwhile condition) Fault {
	return one(name, (*Cluster).Writer, servedLeader, func(n *Node, t testing.TB) time.Duration {
		n.c.backEnd.become(meanwhile)
		n.c.backlog(t, 10)
		n.c.Wait(3 * time.Second) // a writer notes its progress once per second
		since := Now()
		n.Kill(t)
		n.c.backEnd.become(working)
		return since
	}, (*Node).comeBack)
}
