package settings

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// Protections has the cluster record the protective flags of its nodes, and the kinds that servers declare. A node
// that lacks a recorded flag admits no client. Its methods are safe for concurrent use.
//
// A flag is recorded once every member has answered, and none lacks it. So a flag can be added node by node. Only
// its name is recorded, so its value can change node by node too.
//
// A process stops proposing a name once it has seen it in the table. So a name that an operator removes stays
// removed while the nodes restart without the flag.
type Protections struct {
	cfg  ProtectionsConfig
	wake chan struct{} // capacity 1

	mu      sync.Mutex
	pending []string // names that this process has not seen in the table yet
}

// ProtectionsConfig is what Protections works with.
type ProtectionsConfig struct {
	// The protective flags that apply to this node. It has no MQTT flag in either list if it serves no MQTT, for example.
	Has, Lacks []string

	Table *raftfsm.FSM
	Log   *slog.Logger

	// Refresh returns once Table has every change that was acknowledged before the call.
	Refresh func(context.Context) error
	// Survey returns the reply of each of the nodes, or an error if one has not answered.
	Survey func(context.Context, []raftfsm.Node) ([]Reply, error)
	// Propose returns once Table has applied the command.
	Propose func(context.Context, *raftfsm.Command) error
}

const (
	kindWord = "kind:"
	// maxKinds leaves capacity for the flags. The ids of further kinds are reserved only while a server declares them.
	maxKinds = raftfsm.MaxProtections - 100

	lookEvery  = time.Second // at the table, while names are pending
	recordWait = 10 * time.Second
)

var surveyPauses = backoff.Policy{First: lookEvery, Max: 30 * time.Second}

// NewProtections returns Protections that record while Run runs.
func NewProtections(cfg ProtectionsConfig) *Protections {
	return &Protections{cfg: cfg, wake: make(chan struct{}, 1), pending: slices.Clone(cfg.Has)}
}

func (p *Protections) recorded() []string { return p.cfg.Table.Settings().Protections }

func isKind(name string) bool { return strings.HasPrefix(name, kindWord) }

// Obstacle returns why this node admits no client, with the remedy, or "".
func (p *Protections) Obstacle() string {
	var missing []string
	for _, name := range p.recorded() {
		if slices.Contains(p.cfg.Lacks, name) {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("it admits no client, because it lacks the cluster's --%s: restart it with the flags of the other nodes, "+
		"or give the protection up with `imctl cluster unprotect %s`", strings.Join(missing, " and --"),
		strings.Join(missing, "` and `imctl cluster unprotect "))
}

// KindOf returns the name of a recorded kind to which a user belongs, or "".
func (p *Protections) KindOf(user wire.ClientID) string {
	if user.Tenant != "" {
		return ""
	}
	for _, name := range p.recorded() {
		if isKind(name) && strings.HasPrefix(user.ID, strings.TrimSuffix(name[len(kindWord):], "*")) {
			return name
		}
	}
	return ""
}

// Declare notes that a server of this node has declared the kind of the ids with a prefix. It does not wait.
func (p *Protections) Declare(prefix string) {
	name := kindWord + prefix + "*"
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.pending) < maxKinds && !slices.Contains(p.pending, name) {
		p.pending = append(p.pending, name)
		work.Wake(p.wake)
	}
}

// Run records the pending names, and returns when ctx ends.
func (p *Protections) Run(ctx context.Context) {
	var tries int
	var nextTry time.Duration // by clock.Now
	for {
		var look <-chan time.Time
		if p.hasPending() {
			look = time.After(lookEvery)
			if p.cfg.Table.FeatureLevel() >= raftfsm.ProtectionFeatureLevel && clock.Now() >= nextTry {
				p.Record(ctx)
				nextTry = clock.Now() + surveyPauses.Pause(tries)
				tries++
			}
		}
		select {
		case <-look:
		case <-p.wake:
			tries, nextTry = 0, 0
		case <-ctx.Done():
			return
		}
		if tries > 0 {
			p.dropRecorded() // another node may have recorded them
		}
	}
}

func (p *Protections) hasPending() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.pending) > 0
}

// dropRecorded returns a copy of the names that are still pending.
func (p *Protections) dropRecorded() []string {
	recorded := p.recorded()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pending = slices.DeleteFunc(p.pending, func(name string) bool {
		return slices.Contains(recorded, name) || isKind(name) && len(recorded) >= maxKinds
	})
	return slices.Clone(p.pending)
}

// Record makes one attempt. Run repeats one that fails.
func (p *Protections) Record(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, recordWait)
	defer cancel()
	if p.cfg.Refresh(ctx) != nil || p.cfg.Table.FeatureLevel() < raftfsm.ProtectionFeatureLevel {
		return
	}
	names := p.agreed(ctx, p.dropRecorded())
	if len(names) == 0 {
		return
	}
	if err := p.cfg.Propose(ctx, &raftfsm.Command{Kind: raftfsm.KindProtect, Protections: names}); err != nil {
		p.cfg.Log.Debug("the cluster has not recorded protections yet", "names", names, "err", err)
		return
	}
	p.cfg.Log.Info("the cluster has recorded protections", "names", names)
	p.dropRecorded()
}

// agreed returns the kinds among names, and the flags that no member lacks.
func (p *Protections) agreed(ctx context.Context, names []string) []string {
	if !slices.ContainsFunc(names, func(name string) bool { return !isKind(name) }) {
		return names
	}
	members := slices.DeleteFunc(p.cfg.Table.Nodes(), func(n raftfsm.Node) bool {
		return n.Role == raftfsm.RoleRemoved || n.Incarnation == 0 // these have no clients to lock out
	})
	replies, err := p.cfg.Survey(ctx, members)
	return slices.DeleteFunc(names, func(name string) bool {
		lacks := func(r Reply) bool { return slices.Contains(r.Lacks, name) }
		return !isKind(name) && (err != nil || slices.ContainsFunc(replies, lacks))
	})
}
