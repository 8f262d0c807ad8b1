// Package walltime gives a node the cluster's time of day, by which it stamps and expires things.
//
// That is the machine's own clock, unless most voters contradict it. The node compares clocks every few
// seconds, and counts on in between with package clock, which nobody can set. So a clock that jumps has no
// effect before a majority has confirmed the jump.
//
// A clock that is not set, or that starts before the node's last run, has no vote. It would be the earliest
// one, and whatever it stamped would expire as soon as the time is corrected.
package walltime

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/datadir"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/system"
)

const (
	// tolerance is how far apart two clocks may be and still agree. It exceeds the error of a reading.
	tolerance = 5 * time.Second
	// reportedSkew is how wrong a clock must be to degrade the cluster's health, or to count as disproved.
	reportedSkew = 30 * time.Second
)

// IsSet reports whether a time can be right. A machine without a battery boots in 1970, 1980 or 2000.
func IsSet(t time.Time) bool { return t.Year() > 2010 }

// Read calls the optional field Now of a part's configuration. Nil stands for the machine's clock.
func Read(now func() time.Time) time.Time {
	if now == nil {
		return time.Now()
	}
	return now()
}

// Folder keeps the corrections and the last agreement for the next start. *datadir.Dir implements it.
type Folder interface {
	Secret(datadir.Secret) ([]byte, error)
	SetSecret(datadir.Secret, []byte) error
}

const (
	correctionsFile datadir.Secret = "corrections.json"
	agreementFile   datadir.Secret = "agreed-time.json"
)

// Raft is the group of the routing table. *raftgroup.Store implements it.
type Raft interface {
	Voters() ([]wire.NodeID, error)
	LastIndex() uint64
}

// Caller sends calls to nodes, including this one. *quorum.Client implements it.
type Caller interface {
	Ask(ctx context.Context, to wire.NodeID, kind wire.CallKind, req, reply any) error
}

// Clock is one node's view of the cluster's time. Its methods are safe for concurrent use after Load.
type Clock struct {
	// Skip is nil outside tests, and fixed before the first use. Only Now and Passed add it. So the comparison of clocks sees
	// no jump, and the time counts as having passed.
	Skip *system.Skip

	system func() time.Time // nil: time.Now
	folder Folder
	raft   Raft
	nodes  Caller
	log    *slog.Logger
	saved  estimate // what folder has; owned by Run
	// disproved is the origin of the machine's clock if that started before the last run. Setting the clock
	// changes its origin, and so ends the doubt.
	disproved time.Time

	deciding sync.Mutex // held while estimate is replaced
	estimate atomic.Pointer[estimate]
}

// estimate is what a node takes for the cluster's time.
type estimate struct {
	origin    time.Time // see originOf
	settled   bool      // most voters have answered since the start
	confirmed bool      // it goes back to a majority that agreed
	// lead is how far origin may be ahead of a majority's clocks, because clocks that agree still differ.
	lead time.Duration

	// Origins of the moment at which it was settled: of the last agreement, and of the latest clock.
	floor, latest time.Time

	agreement   agreement
	corrections Corrections
}

// originOf returns what a clock that shows now would have shown when clock.Now was zero. That stays the
// same while time passes, so readings of different moments can be compared.
func originOf(now time.Time) time.Time { return now.Round(0).Add(-clock.Now()) }

func agree(a, b time.Time) bool { return a.Sub(b).Abs() <= tolerance }

// New returns a Clock that begins at the machine's time, which system reads. Nil stands for time.Now.
func New(system func() time.Time) *Clock {
	c := &Clock{system: system}
	c.estimate.Store(&estimate{origin: originOf(Read(system))})
	return c
}

// Load continues from what an earlier process has saved. lastRun is a time at which this node ran before, or the zero
// time. If the machine's clock has no vote, time continues from there.
func (c *Clock) Load(folder Folder, lastRun time.Time) {
	start := Read(c.system)
	if IsSet(lastRun) && lastRun.Sub(start) > reportedSkew {
		c.disproved, start = originOf(start), lastRun
	}
	corrections, _ := folder.Secret(correctionsFile) // most folders have none
	agreement, _ := folder.Secret(agreementFile)     // a new folder has none
	c.folder, c.saved = folder, estimate{agreement: decodeAgreement(agreement), corrections: decodeCorrections(corrections)}
	c.estimate.Store(&estimate{origin: originOf(start), agreement: c.saved.agreement, corrections: c.saved.corrections})
}

// Attach lets the Clock compare itself with those of the voters. It follows Load, and precedes Run and Settle.
func (c *Clock) Attach(raft Raft, nodes Caller, log *slog.Logger) {
	c.raft, c.nodes, c.log = raft, nodes, log
}

// Now returns the cluster's time. It may jump, so do not measure durations with it.
func (c *Clock) Now() time.Time { return c.withSkip(c.Actual()) }

func (c *Clock) withSkip(t time.Time) time.Time {
	if c.Skip == nil || t.IsZero() {
		return t
	}
	return t.Add(c.Skip.Total())
}

// Actual is Now without Skip, for what is compared with a machine's clock: certificates, and the dates of files.
func (c *Clock) Actual() time.Time {
	_, cluster := c.read()
	return cluster
}

// Passed returns a time that the clocks of a majority of the voters have reached. Now follows a machine's clock that is
// a few seconds ahead, so whatever must never happen early goes by Passed. It is the zero time until the Clock is Settled.
func (c *Clock) Passed() time.Time { return c.withSkip(c.passed()) }

func (c *Clock) passed() time.Time {
	e := c.estimate.Load()
	if !e.settled {
		return time.Time{}
	}
	now, majority := c.Actual(), e.origin.Add(clock.Now()-e.lead)
	if now.Before(majority) {
		return now
	}
	return majority
}

func (c *Clock) read() (system, cluster time.Time) {
	system = Read(c.system).Round(0)
	e := c.estimate.Load()
	cluster = e.origin.Add(clock.Now())
	if agree(system, cluster) || !e.settled && c.credible(system) {
		return system, system
	}
	return system, cluster
}

// credible reports whether this node knows nothing against a reading of the machine's clock.
func (c *Clock) credible(system time.Time) bool {
	return IsSet(system) && !agree(originOf(system), c.disproved)
}

// Corrections returns the last forward jumps of the cluster's time that this node or a voter has seen. The
// caller must not change them. Call it after Now, so that it has every jump that the time has made.
func (c *Clock) Corrections() Corrections { return c.estimate.Load().corrections }

// skew returns how far the machine's clock is ahead of the cluster's time, or 0 if they agree.
func (c *Clock) skew() time.Duration {
	system, cluster := c.read()
	return system.Sub(cluster)
}

// Settled reports whether the node has compared its clock with those of most voters. Nothing may expire before.
func (c *Clock) Settled() bool { return c.estimate.Load().settled }

const remedy = "let NTP set the machine's clock, for example with `timedatectl set-ntp true`"

// Problems says if the machine's clock is wrong, or may be.
func (c *Clock) Problems() []string {
	system, cluster := c.read()
	skew := system.Sub(cluster)
	text := "its clock is " + describe(skew)
	switch {
	case skew.Abs() < reportedSkew:
		return nil
	case c.estimate.Load().confirmed || !IsSet(system):
		return []string{text + " the cluster's time, which the node uses instead: " + remedy}
	case c.credible(system):
		return []string{"no majority of the voters' clocks agrees, and the node uses the earliest, which differs from its own. " +
			"Find out which is wrong, or start the voters that are down"}
	}
	return []string{text + " the cluster's time, and earlier than the node's last run: " + remedy + ". If the clock is right, restart the node"}
}

func describe(skew time.Duration) string {
	const day = 24 * time.Hour
	amount := skew.Abs().Round(time.Second).String()
	if skew.Abs() >= 2*day {
		amount = fmt.Sprintf("%d days", skew.Abs().Round(day)/day)
	}
	if skew < 0 {
		return amount + " behind"
	}
	return amount + " ahead of"
}
