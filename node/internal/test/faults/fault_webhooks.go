package faults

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
		one("the back end crashes and is down, the writer is killed", (*Cluster).Writer, servedLeader, killWithEvents, (*Node).comeBack),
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

// killWithEvents kills the writer while it holds events that the back end does not take. The next
// writer must send them.
func killWithEvents(n *Node, t testing.TB) time.Duration {
	c := n.c
	c.backEnd.become(crashing) // the writer sets these events aside, and goes on
	c.backlog(t, 10)
	// The writer notes its progress only up to messages that surely reached the connected readers.
	// Until then, the next writer would repeat the events in any case.
	unnoticed := c.Timings.Idle + 4*c.Timings.Lease
	c.Wait(2 * unnoticed)
	c.backEnd.become(unavailable) // the writer waits with these
	c.backlog(t, 10)
	c.Wait(2 * time.Second)
	since := Now()
	n.Kill(t)
	c.backEnd.become(working)
	return since
}
