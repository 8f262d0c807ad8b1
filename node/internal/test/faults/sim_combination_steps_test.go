package faults

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"imroute/node/admin"
)

// This file has the faults and commands that TestCombinations draws. Each returns the function that ends it.

// anyNode prefers the leader, since most can go wrong there.
func (c *combination) anyNode() *simNode {
	n, preferred := c.nodes[c.random.IntN(len(c.nodes))], c.random.IntN(4) == 0
	if leader := c.leader(); preferred && leader != nil {
		return leader
	}
	return n
}

func (c *combination) drawFault() (end func()) {
	n := c.anyNode()
	faults := []func() func(){
		func() func() { return c.switchOff(n) },
		func() func() { c.switchOff(n)(); return func() {} },
		func() func() { return c.cutOff(n, "is cut off", c.net.Isolate) },
		func() func() { return c.cutOff(n, "is not heard", c.net.Mute) },
		func() func() { return c.cutOff(n, "does not hear", c.net.Deafen) },
		func() func() { return c.fillDisk(n) },
		func() func() { return c.damage(n, harm{"history/raft/log/*.wal", flipFrame}) },
		func() func() { return c.damage(n, harm{"history/raft/raft.db", nil}) },
		func() func() { return c.damage(n, harm{"history/state/MANIFEST-*", flipFrame}) },
		func() func() { return c.damage(n, harm{"raft/raft.db", cutUsed}) },
		func() func() { return c.damage(n, harm{"identity/ca.key", flipMiddle}) },
		func() func() { return c.damage(n, harm{c.smallFile(), flipMiddle}) },
		func() func() { return c.breakDisk(n, "hangs", diskHangs) },
		func() func() { return c.breakDisk(n, "hangs", diskHangs) },
		func() func() { return c.breakDisk(n, "fails", diskFails) },
		func() func() { return c.startClone(n) },
		func() func() { return c.startClone(n) },
		func() func() { return c.shiftClock(n) },
		func() func() { defer c.switchOff(n)(); return c.shiftClock(n) },
		func() func() { return c.cutPower(n) },
		func() func() { return c.cutPower(n) },
		func() func() { return c.cutPower(n) },
		func() func() { return c.outgrowDisks(n) },
		func() func() { return c.outgrowDisks(n) },
		func() func() { return c.outgrowDisks(n) },
	}
	return faults[c.random.IntN(len(faults))]()
}

func (c *combination) smallFile() string {
	files := []string{"node.json", "boot.json", "members.json", "identity/node.key", "identity/node.crt", "secrets/timings"}
	return files[c.random.IntN(len(files))]
}

func (c *combination) switchOff(n *simNode) (end func()) {
	if n.hardware.disk.CompareAndSwap(diskHangs, diskFails) { // the writes end with the process
		defer n.hardware.disk.Store(diskHangs)
		defer time.Sleep(2 * diskPoll)
	}
	if n.running() {
		n.crash()
	}
	c.net.Unplug(n.i) // a node that has ended by itself answers calls until it is closed
	c.machines[n.i].off++
	return func() {
		c.machines[n.i].off--
		c.supervise()
	}
}

// cutOff ends with the last fault of the network, because the network can only heal as a whole.
func (c *combination) cutOff(n *simNode, how string, cut func(node int)) (end func()) {
	c.note("%s %s", n.name, how)
	cut(n.i)
	c.machines[n.i].cut++
	return func() {
		c.machines[n.i].cut--
		if !slices.ContainsFunc(c.machines, func(m machine) bool { return m.cut > 0 }) {
			c.note("the network heals")
			c.net.Heal()
		}
	}
}

// fillDisk restarts the node with a reserve that no disk has. The operator ends that.
func (c *combination) fillDisk(n *simNode) (end func()) {
	c.note("%s has a full disk", n.name)
	c.machines[n.i].full = true
	c.switchOff(n)()
	return func() {}
}

// damage harms the files of a node between a crash and its next start. If that could leave no sound majority
// among the nodes that the operator keeps, the node only crashes.
func (c *combination) damage(n *simNode, h harm) (end func()) {
	start := c.switchOff(n)
	voters, sound := 0, 0
	for i, m := range c.machines {
		if !m.spared {
			voters++
			if !m.damaged && i != n.i {
				sound++
			}
		}
	}
	if 2*sound > voters && !n.left {
		c.note("%s: damage to %s", n.name, h.files)
		c.machines[n.i].damaged = true
		n.close()
		files, _ := filepath.Glob(filepath.Join(n.config().Data, h.files)) // the patterns are valid
		for _, file := range files {
			if h.how != nil {
				spoil(c.t, file, h.how)
			} else if err := os.Remove(file); err != nil {
				c.t.Fatal(err)
			}
		}
	}
	start()
	return func() {}
}

// commandTime is how long an operator waits for a command.
const commandTime = 5 * time.Second

// drawCommand gives a command without the flag that overrides a refusal. Only the end of the run undoes it.
func (c *combination) drawCommand() (end func()) {
	n, at := c.anyNode(), c.operatorsNode()
	about := func(call func(*admin.Client, context.Context, string) (admin.Node, error)) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := call(at, ctx, n.name)
			return err
		}
	}
	commands := []struct {
		name           string
		shrinks, final bool
		do             func(context.Context) error
	}{
		{"leave", true, true, about((*admin.Client).Leave)},
		{"remove", true, true, func(ctx context.Context) error { return at.Remove(ctx, n.name, false) }},
		{"demote", true, false, about((*admin.Client).Demote)},
		{"restart", false, false, about((*admin.Client).Restart)},
		{"drain", false, false, func(ctx context.Context) error { _, err := at.Drain(ctx, n.name, false); return err }},
		{"transfer the leadership to", false, false, func(ctx context.Context) error { _, err := at.TransferLeadership(ctx, n.name); return err }},
	}
	command := commands[c.random.IntN(len(commands))]
	if at == nil {
		return func() {}
	}
	ctx, cancel := context.WithTimeout(c.ctx, commandTime)
	defer cancel()
	err := command.do(ctx)
	c.note("%s %s: %v", command.name, n.name, err)
	// A command whose answer is lost may still take effect. A node that drains is not ready.
	c.machines[n.i].spared = command.shrinks || command.name == "drain"
	n.leaving.Store(command.final)
	return func() {}
}
