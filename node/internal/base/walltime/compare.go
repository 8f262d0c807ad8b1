package walltime

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/base/clock"
)

// Any one machine's clock may be wrong, so a node does not trust its own. This file compares the clocks of the voters
// at regular intervals, and takes the time on which a majority of them agrees. poll.decide has the rule, and DESIGN.md
// explains what happens without such a majority.

const (
	tick         = 250 * time.Millisecond // between two looks at the machine's clock
	compareEvery = 5 * time.Second
	disputeEvery = time.Second // while the machine's clock is contradicted, or no majority agrees
	askTimeout   = 3 * time.Second
)

// Reading is a node's answer to wire.CallClock, in milliseconds since 1970.
type Reading struct {
	System    int64 `cbor:"1,keyasint,omitempty"` // the machine's clock; 0: it has no vote
	Confirmed int64 `cbor:"2,keyasint,omitempty"` // the cluster's time; 0: no majority has confirmed it

	Corrections Corrections `cbor:"3,keyasint,omitempty"`
	Agreement   agreement   `cbor:"4,keyasint,omitzero"`

	Lead time.Duration `cbor:"5,keyasint,omitempty"` // of Confirmed, see estimate.lead
}

// Reading returns this node's clocks.
func (c *Clock) Reading() Reading {
	e := c.estimate.Load()
	system, cluster := c.read()
	r := Reading{Corrections: c.Corrections(), Agreement: e.agreement}
	if c.credible(system) || system.Equal(cluster) {
		r.System = system.UnixMilli()
	}
	if e.confirmed {
		r.Confirmed, r.Lead = cluster.UnixMilli(), max(cluster.Sub(c.passed()), 0)
	}
	return r
}

// Answer answers wire.CallClock.
func (c *Clock) Answer(context.Context, wire.NodeID, *struct{}) (*Reading, error) {
	return new(c.Reading()), nil
}

// Run compares clocks until ctx ends.
func (c *Clock) Run(ctx context.Context) {
	for logged := false; ctx.Err() == nil; {
		c.compare(ctx, false)
		c.save(c.estimate.Load())
		skew := c.skew()
		switch problems := c.Problems(); {
		case !logged && problems != nil:
			logged = true
			c.log.Warn("the node does not use this machine's clock", "reason", problems[0])
		case logged && skew == 0:
			logged = false
			c.log.Info("this machine's clock agrees with the cluster's time again")
		}
		c.pause(ctx, skew)
	}
}

// save writes what has changed since the last time. After a failure, the next call tries again.
func (c *Clock) save(e *estimate) {
	saved := &c.saved
	if !slices.Equal(e.corrections, saved.corrections) {
		encoded, _ := json.Marshal(e.corrections) // numbers cannot fail to encode
		if c.folder.SetSecret(correctionsFile, encoded) == nil {
			saved.corrections = e.corrections
		}
	}
	if e.agreement.outdates(saved.agreement) {
		encoded, _ := json.Marshal(e.agreement) // likewise
		if c.folder.SetSecret(agreementFile, encoded) == nil {
			saved.agreement = e.agreement
		}
	}
}

// pause waits for the next comparison. That is due at once when the skew changes.
func (c *Clock) pause(ctx context.Context, skew time.Duration) {
	end := clock.Now() + compareEvery
	if !c.Settled() {
		end = 0
	} else if skew != 0 || !c.estimate.Load().confirmed {
		end = clock.Now() + disputeEvery
	}
	for clock.Tick(ctx, tick) {
		if clock.Now() >= end || (c.skew()-skew).Abs() > tolerance {
			return
		}
	}
}

// Settle is Settled, but first asks the voters if necessary. That takes some seconds at most.
func (c *Clock) Settle(ctx context.Context) bool {
	if !c.Settled() {
		c.compare(ctx, true)
	}
	return c.Settled()
}

// compare asks all voters, and decides anew after each answer, so that a silent voter delays nothing. With
// hurry it returns once the Clock is settled.
func (c *Clock) compare(ctx context.Context, hurry bool) {
	voters, err := c.raft.Voters()
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	p := poll{majority: len(voters)/2 + 1}
	allnodes.Each(voters, func(_ int, id wire.NodeID) {
		c.ask(ctx, id, &p)
		if hurry && c.Settled() {
			cancel()
		}
	})
}

// ask adds a voter's answer to a poll.
func (c *Clock) ask(ctx context.Context, voter wire.NodeID, p *poll) {
	began := clock.Now()
	var r Reading
	err := c.nodes.Ask(ctx, voter, wire.CallClock, struct{}{}, &r)
	took := clock.Now() - began
	if err != nil || took > askTimeout { // this process may have been paused
		return
	}
	c.deciding.Lock()
	defer c.deciding.Unlock()
	p.add(r, began, took)
	was := *c.estimate.Load()
	next := p.decide(was)
	from, to := was.origin.Add(clock.Now()), next.origin.Add(clock.Now())
	if was.settled && to.Sub(from) > reportedSkew {
		p.corrections = append(p.corrections, Correction{
			From: max(from.UnixMilli(), 0), To: to.UnixMilli(),
			Since: was.agreement.firstWrongStamp(), Attested: !was.confirmed && agree(was.latest, next.origin),
		})
	}
	if next.confirmed {
		next.agreement = agreement{Index: c.raft.LastIndex(), Time: to.UnixMilli(), Disputed: Read(c.system).Sub(to) > reportedSkew}
	} else if next.settled {
		next.agreement = next.agreement.guess(to.UnixMilli())
	}
	if next.settled {
		next.corrections = was.corrections.merge(p.corrections, to)
	}
	c.estimate.Store(&next)
	for _, jump := range next.corrections {
		if !slices.ContainsFunc(was.corrections, jump.overlaps) {
			c.log.Warn("the cluster's time was corrected", "detail", jump.String())
		}
	}
	if was.settled && from.Sub(to) > reportedSkew {
		c.log.Warn("the cluster's time was corrected", "detail", "back from "+format(from.UnixMilli())+" to "+format(to.UnixMilli()))
	}
}

// poll has the answers of one comparison. Its times are origins, see originOf.
type poll struct {
	majority int

	answers     int
	clocks      []time.Time // of the machines, in order; one that is not set has no vote
	bounds      []time.Time // likewise, but as if each clock was read when its answer arrived, so none is too late
	confirmed   []time.Time
	lead        time.Duration // the most by which a confirmed time may be ahead
	agreement   agreement
	corrections []Correction
}

// add notes the answer to a call that began at a moment of clock.Now.
func (p *poll) add(r Reading, began, took time.Duration) {
	at := began + took/2
	p.answers++
	p.agreement = p.agreement.merge(r.Agreement)
	p.corrections = append(p.corrections, r.Corrections...)
	if system := time.UnixMilli(r.System); IsSet(system) {
		p.clocks = append(p.clocks, system.Add(-at))
		slices.SortFunc(p.clocks, time.Time.Compare)
		p.bounds = append(p.bounds, system.Add(-began-took))
		slices.SortFunc(p.bounds, time.Time.Compare)
	}
	if r.Confirmed != 0 {
		p.lead = max(p.lead, r.Lead+took/2)
		p.confirmed = append(p.confirmed, time.UnixMilli(r.Confirmed).Add(-at))
	}
}

// decide returns the estimate that follows e.
func (p *poll) decide(e estimate) estimate {
	if p.answers < p.majority {
		return e
	}
	e.agreement = e.agreement.merge(p.agreement)
	if !e.settled && len(p.clocks) > 0 {
		e.floor, e.latest = originOf(time.UnixMilli(e.agreement.Time)).Add(-tolerance), p.clocks[len(p.clocks)-1]
	}
	e.settled = true
	switch origin, found := p.agreed(); {
	case found:
		e.origin, e.confirmed, e.lead = origin, true, origin.Sub(p.bounds[len(p.bounds)-p.majority])
	case e.confirmed: // time continues from the last agreement
	case len(p.confirmed) > 0:
		e.origin, e.confirmed, e.lead = slices.MinFunc(p.confirmed, time.Time.Compare), true, p.lead
	case len(p.clocks) > 0: // a clock that is ahead deletes at once; for one that is behind, see Corrections
		e.origin = p.earliestAfter(e.floor)
	}
	return e
}

// earliestAfter returns the earliest clock, and prefers those after floor. A machine that was
// switched off before the others cannot tell from its own last run that it is behind.
func (p *poll) earliestAfter(floor time.Time) time.Time {
	return p.clocks[max(slices.IndexFunc(p.clocks, floor.Before), 0)]
}

// agreed returns the middle one of a majority of clocks that agree.
func (p *poll) agreed() (origin time.Time, found bool) {
	for rest := p.clocks; len(rest) >= p.majority; rest = rest[1:] {
		if agree(rest[0], rest[p.majority-1]) {
			return rest[p.majority/2], true
		}
	}
	return time.Time{}, false
}
