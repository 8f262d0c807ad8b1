package settings

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// Protections has the cluster record the protective flags of its nodes, and the users of its holders. A node that
// lacks a recorded flag admits no client, and a person gets no recorded name.
// Its methods are safe for concurrent use.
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

	unrecorded string // the last name that did not fit
	warning    rate.Sometimes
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
	holderWord = "holder:"

	lookEvery  = time.Second // at the table, while names are pending
	recordWait = 10 * time.Second
)

var surveyPauses = backoff.Policy{First: lookEvery, Max: 30 * time.Second}

// NewProtections returns Protections that record while Run runs.
func NewProtections(cfg ProtectionsConfig) *Protections {
	return &Protections{cfg: cfg, wake: make(chan struct{}, 1), pending: slices.Clone(cfg.Has), warning: rate.Sometimes{Interval: time.Minute}}
}

func (p *Protections) recorded() []string { return p.cfg.Table.Settings().Protections }

func isFlag(name string) bool { return !strings.Contains(name, ":") }

// fits reports whether a name may be added to a list. Holders leave capacity for the flags.
func fits(name string, list []string) bool {
	return !strings.HasPrefix(name, holderWord) || len(list) < raftfsm.MaxProtections/2 && len(name) <= raftfsm.MaxProtectionName
}

func holderName(id wire.ClientID) string {
	if id.Tenant == "" {
		return holderWord + id.User()
	}
	return holderWord + id.Tenant + "/" + id.User()
}

// Obstacle returns why this node admits no client, with the remedy, or "".
func (p *Protections) Obstacle() string {
	var missing []string
	for _, name := range p.cfg.Lacks {
		if _, found := slices.BinarySearch(p.recorded(), name); found {
			missing = append(missing, name)
		}
	}
	slices.Sort(missing)
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("it admits no client, because it lacks the cluster's --%s: restart it with the flags of the other nodes, "+
		"or give the protection up with `imctl cluster unprotect %s`", strings.Join(missing, " and --"),
		strings.Join(missing, "` and `imctl cluster unprotect "))
}

// Reserving returns the recorded holder that has a user's name, or "".
func (p *Protections) Reserving(user wire.ClientID) string {
	holder := holderName(user)
	if _, found := slices.BinarySearch(p.recorded(), holder); found {
		return holder
	}
	return ""
}

// NoteHolder notes that a holder has connected to this node. It does not wait.
func (p *Protections) NoteHolder(id wire.ClientID) { p.note(holderName(id)) }

func (p *Protections) note(name string) {
	if _, found := slices.BinarySearch(p.recorded(), name); found {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Contains(p.pending, name) && p.admitsLocked(name, p.pending) {
		p.pending = append(p.pending, name)
		work.Wake(p.wake)
	}
}

// admitsLocked is fits, and reports a name that stays unprotected.
func (p *Protections) admitsLocked(name string, list []string) bool {
	if fits(name, list) {
		return true
	}
	p.unrecorded = name
	p.warning.Do(func() { p.cfg.Log.Warn(unrecordedText(name)) })
	return false
}

func unrecordedText(name string) string {
	remedy := "the record is full, so free names with `imctl cluster unprotect`, and restart that server"
	if len(name) > raftfsm.MaxProtectionName {
		remedy = fmt.Sprintf("an entry has at most %d bytes, so give that server a shorter name", raftfsm.MaxProtectionName)
	}
	return fmt.Sprintf("the cluster cannot reserve %q, and a person could log in under that name: %s", name, remedy)
}

// Hints names the last server on this node whose name the record could not take, until it has that name.
func (p *Protections) Hints() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.unrecorded == "" || slices.Contains(p.recorded(), p.unrecorded) {
		return nil
	}
	return []string{unrecordedText(p.unrecorded)}
}

// Run records the pending names, and returns when ctx ends.
func (p *Protections) Run(ctx context.Context) {
	var tries int
	var nextTry time.Duration // by clock.Now
	for {
		var look <-chan time.Time
		if p.hasPending() {
			look = time.After(lookEvery)
			if clock.Now() >= nextTry {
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

// dropRecorded returns a copy of the names that are still pending, and for which the table has capacity.
func (p *Protections) dropRecorded() []string {
	recorded := p.recorded()
	p.mu.Lock()
	defer p.mu.Unlock()
	all, known := slices.Clone(recorded), len(recorded)
	for _, name := range p.pending {
		if !slices.Contains(recorded, name) && p.admitsLocked(name, all) {
			all = append(all, name)
		}
	}
	p.pending = all[known:]
	return slices.Clone(p.pending)
}

// Record makes one attempt. Run repeats one that fails.
func (p *Protections) Record(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, recordWait)
	defer cancel()
	if p.cfg.Refresh(ctx) != nil {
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

// agreed returns names without the flags that some member may lack.
func (p *Protections) agreed(ctx context.Context, names []string) []string {
	if !slices.ContainsFunc(names, isFlag) {
		return names
	}
	members := slices.DeleteFunc(p.cfg.Table.Nodes(), func(n raftfsm.Node) bool {
		return n.Role == raftfsm.RoleRemoved || n.Incarnation == 0 // these have no clients to lock out
	})
	replies, err := p.cfg.Survey(ctx, members)
	return slices.DeleteFunc(names, func(name string) bool {
		lacks := func(r Reply) bool { return slices.Contains(r.Lacks, name) }
		return isFlag(name) && (err != nil || slices.ContainsFunc(replies, lacks))
	})
}
