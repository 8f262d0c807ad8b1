package cluster

import (
	"fmt"
	"time"
)

// Timings decide how soon a failure is noticed and how long a lease holds. The node that founds a
// cluster decides them for all nodes, and every other node learns them when it joins. On a member,
// a value other than zero must be the cluster's own.
type Timings struct {
	Heartbeat time.Duration `json:"heartbeat"` // Raft's; default 500 ms
	Election  time.Duration `json:"election"`  // Raft's; default 500 ms
	Lease     time.Duration `json:"lease"`     // a node may deliver for this long after a renewal; default 4 s
	Margin    time.Duration `json:"margin"`    // safety margin between holder and leader of a lease; default 250 ms
	Renew     time.Duration `json:"renew"`     // time between two renewals; default 500 ms
	Quiet     time.Duration `json:"quiet"`     // without a lease for this long, clients are sent elsewhere; default 10 s
}

// DefaultTimings returns the timings of a cluster whose founder was told nothing else.
func DefaultTimings() Timings {
	return Timings{
		Heartbeat: 500 * time.Millisecond, Election: 500 * time.Millisecond,
		Lease: 4 * time.Second, Margin: 250 * time.Millisecond,
		Renew: 500 * time.Millisecond, Quiet: 10 * time.Second,
	}
}

// timing is one of the Timings with the name of its flag.
type timing struct {
	flag  string
	value *time.Duration
}

func (t *Timings) all() []timing {
	return []timing{
		{"heartbeat", &t.Heartbeat},
		{"election", &t.Election},
		{"lease", &t.Lease},
		{"margin", &t.Margin},
		{"renew", &t.Renew},
		{"quiet", &t.Quiet},
	}
}

// OrDefaults replaces each zero by its default.
func (t Timings) OrDefaults() Timings {
	defaults := DefaultTimings()
	for i, d := range defaults.all() {
		if v := t.all()[i].value; *v == 0 {
			*v = *d.value
		}
	}
	return t
}

// fits refuses a flag of this start that differs from what the cluster was founded with.
func (t Timings) fits(cluster Timings) error {
	for i, agreed := range cluster.all() {
		if given := *t.all()[i].value; given != 0 && given != *agreed.value {
			return fmt.Errorf("--%s is %v, but this cluster was bootstrapped with %v: leave the flag out",
				agreed.flag, given, *agreed.value)
		}
	}
	return nil
}

// slack is how long a renewal may take beside everything that Validate counts.
const slack = 250 * time.Millisecond

// Validate refuses timings with which a node would lose its lease during an ordinary election.
func (t Timings) Validate() error {
	for _, f := range t.all() {
		if *f.value < 5*time.Millisecond || *f.value > time.Hour {
			return fmt.Errorf("timings: %s is %v: want 5ms to 1h", f.flag, *f.value)
		}
	}
	if need := t.Renew + t.Margin + 3*t.Heartbeat + 2*t.Election + slack; need > t.Lease {
		return fmt.Errorf("timings: lease is %v but renew + margin + 3·heartbeat + 2·election + %v is %v: "+
			"raise --lease or lower the others", t.Lease, slack, need)
	}
	if t.Quiet < t.Lease {
		return fmt.Errorf("timings: quiet is %v, shorter than the lease of %v", t.Quiet, t.Lease)
	}
	return nil
}

// LongestElection is the longest election with a quorum. The estimate allows for one round, another after
// a split vote, and one in reserve.
func (t Timings) LongestElection() time.Duration { return 3 * (t.Heartbeat + t.Election) }
