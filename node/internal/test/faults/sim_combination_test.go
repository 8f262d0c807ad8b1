package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/routing/ownership"
	"imroute/testdata/kit/tier"
)

// TestCombinations draws two faults and one command of an operator for each seed, and lets them begin and end in
// any order, in virtual time. A supervisor starts each process that ends, and at the end an operator does
// what health says about full disks and wrong clocks. Nobody else helps. It checks that:
//
//   - any node may die while health says so;
//   - the cluster repairs itself once the faults are over, since a majority of its disks stays sound;
//   - a clone never serves;
//   - with one wrong clock, no ban or message expires early, and no expired message is delivered;
//   - the clients' history keeps the guarantees.
//
// It has the flag -seeds of TestSimulation. make faults runs 200 seeds.
func TestCombinations(t *testing.T) {
	if raceEnabled {
		t.Skip("the race detector may crash in virtual time")
	}
	tier.CI(t, "simulated clusters")
	now := virtualClock(t)
	simulateSeeds(t, 3, func(t *testing.T, seed uint64) (*simulation, func() []Violation) {
		nodes := 3
		if seed%8 == 0 {
			nodes = 5
		}
		time.Sleep(thirtyYears) // virtual time begins in 2000, when no clock counts as set
		c := &combination{
			simulation: newSimulationOf(t, nodes, seed, now), now: now, random: rand.New(rand.NewPCG(seed, 5)),
			machines: make([]machine, nodes), lasts: map[string]bool{},
		}
		return c.simulation, c.play
	})
}

// combination is one run of TestCombinations. One goroutine does all of it.
type combination struct {
	*simulation
	now      func() time.Duration
	random   *rand.Rand
	machines []machine // of the nodes
	clone    *clone    // nil: none is supervised
	misdated int       // faults of clocks

	lasts    map[string]bool // by topic: whether its retained message outlives the run
	attended bool            // the operator follows health
	deleted  bool            // the operator has deleted messages
}

// machine is what the faults and the operator have done to a node.
type machine struct {
	off     int    // faults that keep it down
	cut     int    // faults that keep it from the network
	full    bool   // something else has filled its disk
	disk    uint64 // the bytes that its store may take; 0: any
	broken  int    // faults that make its disk hang or fail
	damaged bool   // it has lost data
	spared  bool   // a command may have taken its vote
	closed  bool   // its node has ended, and was closed
}

const (
	day         = 24 * time.Hour
	thirtyYears = 30 * 365 * day
	// settleTime lets health notice a fault.
	settleTime = 12 * time.Second
	// repairTime is how long a cluster may take to repair itself.
	repairTime = 2 * time.Minute
)

func (c *combination) play() []Violation {
	c.c.Timings, c.supervised = CalmTimings(), true
	c.begin()
	w := c.c.Load(c.t, LoadOptions{Pause: time.Second, Clients: 3, Lookers: 1, Couriers: 1, Writers: 1, sparse: true})
	c.c.awaitStored(c.t, wire.Stored, c.now())
	c.awaitHealth()
	if _, err := c.operatorsNode().Ban(c.ctx, wire.ClientID{ID: "mallory"}, day, ""); err != nil {
		c.t.Fatal(err)
	}

	steps := []func() (end func()){c.drawFault, c.drawFault, c.drawCommand}
	c.random.Shuffle(len(steps), func(i, j int) { steps[i], steps[j] = steps[j], steps[i] })
	var ends []func()
	for _, begin := range steps {
		ends = append(ends, begin())
		c.pass(c.upTo(c.random, 1.5))
		if c.random.IntN(4) == 0 { // it is over before the next one begins
			ends[len(ends)-1]()
			ends = ends[:len(ends)-1]
		}
	}
	if c.random.IntN(2) == 0 {
		c.pass(settleTime)
		c.tryHealthsClaim()
	}
	for _, i := range c.random.Perm(len(ends)) {
		ends[i]()
		c.pass(c.upTo(c.random, 1))
	}
	c.note("the faults are over")
	c.attended = true
	c.await("a stored message", repairTime, c.storesAgain())
	c.await("all members", repairTime, c.membersReady)

	c.note("the operator restores the cluster's size")
	c.await("all nodes to vote", repairTime, c.undoCommand)
	c.awaitHealth()
	c.tryHealthsClaim()
	c.awaitHealth()
	w.AwaitServed(c.t, c.now(), startWait)
	c.agree()
	c.await("the ban", repairTime, c.stillBanned)
	c.checkExpiries()
	lost, _ := w.readBack(c.t)
	w.stop()
	return lost
}

// stillBanned does not hold if most clocks were ahead at a start, which no node can know.
func (c *combination) stillBanned(ctx context.Context) error {
	bans, err := c.operatorsNode().Bans(ctx, nil)
	if err == nil && len(bans) == 0 && c.misdated < 2 {
		err = errors.New("it has ended")
	}
	return err
}

// supervise starts each node that has ended, with the same folder and flags, once its disk works. A former
// member stays stopped.
func (c *combination) supervise() {
	c.superviseClone()
	for i, n := range c.nodes {
		m := &c.machines[i]
		if n.running() || n.left {
			continue
		}
		if !m.closed {
			n.close()
			m.closed = true
		}
		if m.off > 0 || m.broken > 0 {
			continue
		}
		// The file system would date the last run by the real clock.
		_ = os.Chtimes(filepath.Join(n.config().Data, "lock"), time.Now(), time.Now()) // a new folder has none
		err := n.start(func(cfg *node.Config) {
			if n.i > 0 || n.disk > 0 {
				n.joining(cfg)
			}
			if m.disk > 0 {
				limitDisk(cfg, m.disk)
			}
			if m.full {
				cfg.MinFreeDisk = 1 << 60
			}
		})
		if m.closed = err != nil; err != nil {
			c.note("%v", err)
			n.left = errors.Is(err, ownership.ErrRemoved)
		}
	}
}

// pass lets virtual time pass under the supervisor.
func (c *combination) pass(d time.Duration) {
	for until := time.Now().Add(d); time.Now().Before(until); c.supervise() {
		time.Sleep(min(time.Until(until), time.Second))
	}
}

// await is Cluster.Await under the supervisor.
func (c *combination) await(what string, limit time.Duration, holds func(context.Context) error) {
	c.t.Helper()
	for until := time.Now().Add(limit); ; c.pass(time.Second) {
		ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
		err := holds(ctx)
		cancel()
		if err == nil {
			return
		}
		if c.attended {
			c.followHealth()
		}
		if time.Now().After(until) {
			status, _ := c.health()
			c.t.Fatalf("waited %v for %s: %v\nhealth: %q", limit, what, err, status.Problems)
		}
	}
}

// operatorsNode returns a node that an operator can reach and that reaches the others, or nil.
func (c *combination) operatorsNode() *admin.Client {
	for _, i := range c.random.Perm(len(c.nodes)) {
		if c.nodes[i].running() && c.machines[i].cut == 0 {
			return c.c.Nodes[i].admin
		}
	}
	return nil
}

func (c *combination) health() (admin.ClusterStatus, error) {
	at := c.operatorsNode()
	if at == nil {
		return admin.ClusterStatus{}, errors.New("no node runs")
	}
	return at.ClusterStatus(c.ctx)
}

func (c *combination) awaitHealth() {
	c.t.Helper()
	c.await("a healthy cluster", repairTime, func(context.Context) error {
		status, err := c.health()
		if err == nil && (status.Health != "ok" || int(status.MayFail) != len(c.nodes)/2) {
			err = fmt.Errorf("it is %s, and %d nodes may fail", status.Health, status.MayFail)
		}
		return err
	})
}

// storesAgain holds once the workload has stored a message that was sent from now on.
func (c *combination) storesAgain() func(context.Context) error {
	since := c.now()
	return func(context.Context) error {
		if !slices.ContainsFunc(c.c.history.stored(), func(m Stored) bool { return m.Code == wire.Stored && m.Call >= since }) {
			return errors.New("there is none")
		}
		return nil
	}
}

// tryHealthsClaim kills any node if health says that one may fail. The others must go on.
func (c *combination) tryHealthsClaim() {
	status, err := c.health()
	c.note("health: %s, and %d nodes may fail: %q (%v)", status.Health, status.MayFail, status.Problems, err)
	if err != nil || status.MayFail == 0 {
		return
	}
	end := c.switchOff(c.nodes[c.random.IntN(len(c.nodes))])
	if c.limitedDisks() > 1 && reportsProblem(status, "has no free space for stored conversations") {
		c.await("a change of a full store after a failure that health has allowed", time.Minute, c.setsARule)
	} else {
		c.await("a stored message after a failure that health has allowed", time.Minute, c.storesAgain())
	}
	end()
}

// setsARule holds if the store commits a retention rule, with which an operator makes room. This one deletes nothing.
func (c *combination) setsARule(ctx context.Context) error {
	at := c.operatorsNode()
	if at == nil {
		return errors.New("no node runs")
	}
	c.c.changes.Add(1)
	return at.SetStoreRule(ctx, admin.StoreRule{Tenant: "unused", Count: 1})
}

func (c *combination) membersReady(ctx context.Context) error {
	for i, n := range c.nodes {
		if c.machines[i].spared {
			continue
		}
		if r, err := c.c.Nodes[i].admin.Ready(ctx); err != nil || !r.Ready {
			return fmt.Errorf("%s is not ready: %v %v", n.name, r.Reasons, err)
		}
	}
	return nil
}

// undoCommand lets a node that has left join again, and gives a demoted one its vote back.
func (c *combination) undoCommand(ctx context.Context) error {
	for i, n := range c.nodes {
		if n.left {
			n.close()
			n.disk, n.left = n.disk+1, false
			n.leaving.Store(false)
			return fmt.Errorf("%s joins again", n.name)
		}
		at := c.c.Nodes[i].admin
		if r, err := at.Ready(ctx); err != nil || !r.Ready {
			if slices.Contains(r.Reasons, "draining") && !n.leaving.Load() {
				_, err = at.Drain(ctx, n.name, true)
			}
			return fmt.Errorf("%s is not ready: %v %v", n.name, r.Reasons, err)
		}
		if c.machines[i].spared {
			if _, err := at.Promote(ctx, n.name); err != nil {
				c.note("promote %s: %v", n.name, err)
			}
		}
	}
	if !c.allVote() {
		return errors.New("some do not")
	}
	return nil
}
