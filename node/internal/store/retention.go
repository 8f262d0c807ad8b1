package store

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
)

// Retaining is the part of a Storage that finds what the rules no longer keep. A conversation is named by
// a Forget.
type Retaining interface {
	// Limits returns the rules as they apply at a time.
	Limits(ctx context.Context, now time.Time) (Limits, error)
	// Headers returns the first MaxHeaders changes after one, as far as they are not above upTo. They have
	// only At, Kind, Tenant, From, To and Seq.
	Headers(ctx context.Context, after, upTo At) ([]Change, error)
	// Shorten returns a Forget for each of up to MaxOutdated conversations that exceeds its limit.
	Shorten(ctx context.Context, conversations []Op, limits Limits) ([]Op, error)
	// Outdated is Shorten for some conversations after from, which is empty at first. next is empty after the
	// last one, and the ops then end with those of Limits.Expiry.
	Outdated(ctx context.Context, now time.Time, from []byte) (ops []Op, next []byte, err error)
	// DropMarks deletes marks in bounded steps, for up to MaxOutdated conversations, and the joins, leaves and spans
	// of that time that later ones have replaced. It may leave the latest ones. All nodes must know Format8.
	DropMarks(ctx context.Context, old []OldMarks) error
}

// MaxHeaders bounds the result of Retaining.Headers.
const MaxHeaders = 5000

// OldMarks names the read marks of a conversation that came before all messages which it keeps. No device needs
// them, because the membership has the last one.
type OldMarks struct {
	Of     Op   // unless UpTo is set, the messages up to its Seq are being deleted
	UpTo   At   // the last change that is too old
	Latest []At // with UpTo: among those since the last call, each leave and the last mark of each user
}

// Retention deletes what the rules no longer keep. Its zero value is ready, and it is for one goroutine.
//
// A message becomes outdated in one of three ways, so a pass need not look at any other conversation. It grows
// old: the pass reads the changes that have passed each age since the last pass. Later messages push it over a
// count or size: the pass checks the conversations of the new changes. Or its rule changes: the pass checks
// that group. Only if the rule is for a tenant or for everything can it have to check all conversations.
//
// A position advances only after its deletions, so the next pass makes up for one that has failed. Nothing is
// stored: the first pass of a process takes every rule for a new one.
type Retention struct {
	// Unsent reports whether a reader that must miss no change still lacks some up to a position. Marks then stay
	// until their conversation's next deletion. It may be nil.
	Unsent func(ctx context.Context, upTo At) bool

	timeline At
	rules    map[string]Rules // by scope, as the last pass found them

	aged    map[time.Duration]At // up to here, the rules with this age have no messages left
	counted At                   // the changes up to here have made no conversation too large

	// What a changed rule has left to check.
	groups map[string]bool // by scope
	all    bool
}

// Limits of the changes that are gathered for one round of deletions. A conversation gets one Forget in each.
const (
	roundConversations = 100_000
	roundChanges       = 1_000_000
)

// pass is one call of Retention.Pass.
type pass struct {
	*Retention
	ctx         context.Context
	store       Storage
	limits      Limits
	rulesChange func() bool
	keepsMarks  bool // once Unsent was true, which may take seconds to say so
}

// Pass applies the rules once. It ends early if rulesChange reports that a rule was set since the call began.
func (r *Retention) Pass(ctx context.Context, s Storage, now time.Time, rulesChange func() bool) error {
	last := s.Last()
	limits, err := s.Limits(ctx, now)
	if err != nil {
		return err
	}
	if timeline := s.Timeline().From; r.rules == nil || timeline != r.timeline || last < r.counted { // the store may be another one
		*r = Retention{Unsent: r.Unsent, timeline: timeline, aged: map[time.Duration]At{}, counted: last, groups: map[string]bool{}}
	}
	r.follow(limits)
	p := &pass{Retention: r, ctx: ctx, store: s, limits: limits, rulesChange: rulesChange}
	steps := []func() error{
		p.deleteOld,
		p.checkGroups,
		func() error { return p.checkAll(now) },
		func() error { return p.checkGrown(last) },
		// An Expire leaves no trace for devices, so it follows the ops that do.
		func() error { return AppendInSteps(ctx, s, limits.Expiry()) },
	}
	for _, step := range steps {
		if err := step(); errors.Is(err, errRulesChanged) {
			break
		} else if err != nil || rulesChange() {
			return err
		}
	}
	return nil
}

// errRulesChanged ends a step without advancing its position.
var errRulesChanged = errors.New("the rules have changed")

// inChunks calls apply for MaxOutdated conversations at a time, so that a rule which has been corrected deletes in
// no more than that. The first call is always made: retention must advance however often rules are set.
func (p *pass) inChunks(conversations []Op, apply func([]Op) error) error {
	for i := 0; i < len(conversations); i += MaxOutdated {
		if i > 0 && p.rulesChange() {
			return errRulesChanged
		}
		if err := apply(conversations[i:min(i+MaxOutdated, len(conversations))]); err != nil {
			return err
		}
	}
	return nil
}

// follow records what must be checked because the rules differ from those of the last pass.
func (r *Retention) follow(limits Limits) {
	rules, ages := map[string]Rules{}, map[time.Duration]At{}
	for scope, l := range limits {
		rules[scope], ages[l.Age] = l.Rules, min(r.aged[l.Age], l.Old) // the clock may have been set back
	}
	for _, scopes := range []map[string]Rules{r.rules, rules} {
		for scope := range scopes {
			before, had := r.rules[scope]
			after, has := rules[scope]
			if before == after && had == has {
				continue
			}
			c := RuleOf(scope, nil)
			switch now := RuleFor(rules, &c.Op); {
			case !now.boundsSize() && ages[now.Age] == 0: // deleteOld begins with the oldest change
			case strings.Contains(scope, ":"):
				r.groups[scope] = true
			default:
				r.all = true
			}
		}
	}
	r.rules, r.aged = rules, ages
}

// conversationOf returns the same namespace for each op of a conversation.
func conversationOf(o *Op) Namespace {
	if o.To.Kind == wire.ToGroup {
		return Namespace{Tenant: o.Tenant, User: "-", With: o.To}
	}
	user := UserOf(o.From)
	return Namespace{Tenant: o.Tenant, User: max(user, o.To.Name), With: Address{Name: min(user, o.To.Name)}}
}

func forgetIn(s Namespace, upTo Seq) Op {
	return Op{Kind: Forget, Tenant: s.Tenant, From: s.User, To: s.With, Seq: upTo}
}

// gather calls visit with the changes of one round, which ends early once full reports so. It returns the
// last change of that round.
func (p *pass) gather(after, upTo At, full func() bool, visit func(*Change)) (At, error) {
	for read := 0; read < roundChanges && !full(); read += MaxHeaders {
		page, err := p.store.Headers(p.ctx, after, upTo)
		if err != nil {
			return 0, err
		}
		for i := range page {
			visit(&page[i])
		}
		if len(page) < MaxHeaders {
			return upTo, nil
		}
		after = page[len(page)-1].At
	}
	return after, nil
}

// deleteOld deals with the changes that have passed an age since the last pass.
func (p *pass) deleteOld() error {
	olds := map[time.Duration]At{}
	for _, l := range p.limits {
		olds[l.Age] = l.Old
	}
	for age, old := range olds {
		for p.aged[age] < old {
			if err := p.deleteRound(age, old); err != nil || p.rulesChange() {
				return err
			}
		}
	}
	return nil
}

func (p *pass) deleteRound(age time.Duration, old At) error {
	found := oldChanges{messages: map[Namespace]int{}, marks: map[userIn]At{}, leaves: map[Namespace][]At{}}
	expires := old == p.limits.expired()
	end, err := p.gather(p.aged[age], old, found.full, func(c *Change) {
		if RuleFor(p.limits, &c.Op).Age == age && (c.Kind != Read || !expires) {
			found.add(c)
		}
	})
	if err == nil {
		err = p.inChunks(found.forgets, func(some []Op) error { return AppendInSteps(p.ctx, p.store, some) })
	}
	if err == nil { // the deletions have cleared spans, which can now go too
		err = p.dropMarks(found.oldMarks(end), end)
	}
	if err == nil {
		p.aged[age] = end
	}
	return err
}

// oldChanges is what a round has found.
type oldChanges struct {
	forgets  []Op
	messages map[Namespace]int // the index in forgets
	marks    map[userIn]At     // the last one
	leaves   map[Namespace][]At
}

type userIn struct {
	conversation Namespace
	user         string
}

func (f *oldChanges) full() bool {
	return len(f.forgets)+len(f.marks)+len(f.leaves) >= roundConversations
}

func (f *oldChanges) add(c *Change) {
	switch in := conversationOf(&c.Op); c.Kind {
	case Send:
		if i, known := f.messages[in]; known {
			f.forgets[i].Seq = c.Seq
		} else {
			f.messages[in], f.forgets = len(f.forgets), append(f.forgets, forgetIn(in, c.Seq))
		}
	case Read:
		f.marks[userIn{in, UserOf(c.From)}] = c.At
	case Leave:
		f.leaves[in] = append(f.leaves[in], c.At)
	}
}

func (f *oldChanges) oldMarks(upTo At) (all []OldMarks) {
	latest := maps.Clone(f.leaves)
	for of, at := range f.marks {
		latest[of.conversation] = append(latest[of.conversation], at)
	}
	for in, ats := range latest {
		all = append(all, OldMarks{Of: forgetIn(in, 0), UpTo: upTo, Latest: ats})
	}
	return all
}

// dropMarks deletes marks, of which none is after the change upTo.
func (p *pass) dropMarks(old []OldMarks, upTo At) error {
	if p.keepsMarks = p.keepsMarks || len(old) > 0 && p.Unsent != nil && p.Unsent(p.ctx, upTo); p.keepsMarks {
		return nil
	}
	for some := range slices.Chunk(old, MaxOutdated) {
		if err := p.store.DropMarks(p.ctx, some); err != nil {
			return err
		}
	}
	return nil
}

// forget applies deletions. Their marks go first, because nothing would lead to them after a failure.
func (p *pass) forget(ops []Op) error {
	old := make([]OldMarks, len(ops))
	for i := range ops {
		old[i].Of = ops[i]
	}
	if err := p.dropMarks(old, p.store.Last()); err != nil {
		return err
	}
	return AppendInSteps(p.ctx, p.store, ops)
}

// check applies the limits to some conversations.
func (p *pass) check(conversations []Op) error {
	return p.inChunks(conversations, func(some []Op) error {
		ops, err := p.store.Shorten(p.ctx, some, p.limits)
		if err != nil {
			return err
		}
		return p.forget(ops)
	})
}

func (p *pass) checkGroups() error {
	var groups []Op
	for scope := range p.groups {
		c := RuleOf(scope, nil)
		groups = append(groups, forgetIn(conversationOf(&c.Op), 0))
	}
	err := p.check(groups)
	if err == nil {
		clear(p.groups)
	}
	return err
}

// checkAll need not end when the rules change, because Outdated reads them for each page.
func (p *pass) checkAll(now time.Time) error {
	for from := []byte(nil); p.all; {
		ops, next, err := p.store.Outdated(p.ctx, now, from)
		if err == nil {
			err = p.forget(slices.DeleteFunc(ops, func(o Op) bool { return o.Kind == Expire }))
		}
		if err != nil {
			return err
		}
		from, p.all = next, len(next) > 0
	}
	return nil
}

// checkGrown checks the conversations that have grown up to the change last.
func (p *pass) checkGrown(last At) error {
	if !slices.ContainsFunc(slices.Collect(maps.Values(p.rules)), Rules.boundsSize) {
		p.counted = last
	}
	for p.counted < last {
		var grown []Op
		known := map[Namespace]bool{}
		end, err := p.gather(p.counted, last, func() bool { return len(grown) >= roundConversations }, func(c *Change) {
			l, in := RuleFor(p.limits, &c.Op), conversationOf(&c.Op)
			if !known[in] && (c.Kind == Send && l.boundsSize() || kinds[c.Kind].Revises && l.Bytes > 0) {
				known[in], grown = true, append(grown, forgetIn(in, 0))
			}
		})
		if err == nil {
			err = p.check(grown)
		}
		if err != nil {
			return err
		}
		if p.counted = end; p.rulesChange() {
			break
		}
	}
	return nil
}
