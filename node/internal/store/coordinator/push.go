package coordinator

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/store"
	"imroute/node/webhook"
)

const (
	pushTick    = 100 * time.Millisecond // between two looks for new messages
	reviewTick  = time.Second            // between two looks at the users with unconfirmed messages
	reconnects  = 2 * time.Second        // a client may take this long before its phone is woken
	firstPush   = time.Hour              // a back end that is added later hears of no older messages
	pushMembers = 1000                   // the largest group whose members are told one by one
	pushEvents  = 1000                   // that may wait in memory
	pushBytes   = 2 << 10                // of a payload; APNs and FCM take 4 KiB in all
)

// pusher tells the back end of messages to users who are away. The writer runs one for each term.
//
// A route does not prove that a message arrived, because the connection may be broken already. Such
// a message is unconfirmed until the route has outlived any broken connection. The store records the
// last change before the first of them. So the next writer repeats some events, and leaves out none.
type pusher struct {
	store     store.Reading
	node      string        // the name of this node
	unnoticed time.Duration // see Config.Unnoticed
	wall      *walltime.Clock
	connected func(user wire.ClientID) bool
	deliver   func([]webhook.Event) bool
	mayNotify func(user wire.ClientID, from string) bool // nil: everybody may
	// hidden returns those users whose connected devices are all in the background. Nil: nobody's are.
	hidden func(ctx context.Context, users []wire.ClientID) map[wire.ClientID]bool
	// takesJobs reports whether a user is a program's id, which has no phone to wake. Nil: nobody is.
	takesJobs func(ctx context.Context, user wire.ClientID) (bool, error)

	at          store.At                       // the last change that follow has handled
	unconfirmed map[wire.ClientID]*unconfirmed // of users who are connected, or were a moment ago
	events      []webhook.Event                // wait for flush

	backlog pushBacklog
}

// unconfirmed has the messages that may not have reached a user: those after since, up to last.
type unconfirmed struct {
	since, last store.At
	next        store.At      // becomes since if the user still has a route at the time due
	due         time.Duration // by the clock of push
	seen        time.Duration // when the user last had a route
}

// keepPushing calls push while this node writes, if a back end wants to hear of messages or
// changes.
func (k *Coordinator) keepPushing() {
	wanted := k.cfg.Webhook.Wants(webhook.Kept) || k.cfg.Webhook.Wants(webhook.Change)
	for wanted && clock.Sleep(k.ctx, time.Second) {
		c := k.driver.Storage()
		if c == nil {
			continue
		}
		if err := k.push(k.ctx, c); k.ctx.Err() == nil && !errors.Is(err, store.ErrNotWriter) {
			k.log.Write(slog.LevelWarn, "push", "the back end is not being notified of messages to users who are away; trying again", "err", err)
		}
	}
}

// push runs a pusher until something fails, or another node writes.
func (k *Coordinator) push(ctx context.Context, c store.Storage) error {
	term, err := k.writer.lead(c)
	if err != nil {
		return err
	}
	timeline := c.Timeline()
	noted, err := c.Pushed(ctx, k.cfg.Clock.Now().Add(-firstPush))
	leads := func() bool {
		l := k.driver.Election().Leadership()
		return l.Leading && l.Term == term
	}
	var changes *feeder
	if err == nil && k.cfg.Webhook.Wants(webhook.Change) {
		var stop func()
		if changes, stop, err = k.startFeeder(ctx, c, timeline, noted, leads); err == nil {
			defer stop()
		}
	}
	p := pusher{
		store: c, node: k.cfg.Table.NameOf(k.cfg.Self), unnoticed: k.cfg.Unnoticed, deliver: k.cfg.Webhook.Deliver,
		connected: func(user wire.ClientID) bool { return len(k.cfg.Table.Devices(user, nil)) > 0 },
		mayNotify: k.rules().MayNotify, hidden: k.inBackground, wall: k.cfg.Clock,
		takesJobs: func(ctx context.Context, user wire.ClientID) (bool, error) {
			return k.takesJobs(askingWriter(ctx, c), user)
		},
		at: noted, unconfirmed: map[wire.ClientID]*unconfirmed{},
	}
	// The events up to sent were delivered or set aside. The next writer must repeat the latter.
	var sent store.At
	var settled func() bool
	var now time.Duration // stands still while routes cannot end, because no node leads their table
	for reviewed := clock.Now(); err == nil; err = errors.Join(err, ctx.Err()) {
		switch {
		case !leads():
			return store.ErrNotWriter
		case k.cfg.Webhook.Wants(webhook.Kept) && !k.hasRules(ctx): // a block that was lifted would drop an event for good
		case c.Timeline() != timeline: // a restored backup may have due messages below the pusher's position
			timeline, settled = c.Timeline(), nil
			noted, err = c.Pushed(ctx, k.cfg.Clock.Now().Add(-firstPush))
			p.at, p.backlog = noted, pushBacklog{}
			clear(p.unconfirmed)
		case clock.Now()-reviewed >= reviewTick:
			if _, led := k.cfg.Routing.Leader(); led {
				now += reviewTick
			}
			var done store.At
			done, err = p.review(ctx, now)
			if done = changes.limit(done); settled == nil && done > noted {
				sent, settled = done, k.cfg.Webhook.Settled()
			}
			if err == nil && settled != nil && settled() && ctx.Err() == nil { // see stillDue
				noted, settled = sent, nil
				err = k.writer.markPushed(c, timeline, noted)
			}
			reviewed = clock.Now()
		case !k.cfg.Webhook.Wants(webhook.Kept):
			p.at = c.Last()
			clock.Sleep(ctx, pushTick)
		case p.busy(c.Last()):
			err = p.step(ctx, now)
		default:
			clock.Sleep(ctx, pushTick)
		}
	}
	return err
}

// markPushed stores a position, unless its timeline has ended. A mark that waited in the database for a restore
// would skip the messages of the backup.
func (w *writer) markPushed(c store.Storage, timeline store.Timeline, upTo store.At) error {
	w.marking.Lock()
	defer w.marking.Unlock()
	if c.Timeline() != timeline {
		return nil
	}
	return store.AppendAndWait(c, store.PushMark{UpTo: upTo}.Op())
}

// follow handles the next changes.
func (p *pusher) follow(ctx context.Context, now time.Duration) error {
	some, err := p.store.Feed(ctx, p.at)
	if err != nil || len(some) == 0 {
		return err
	}
	if noted, err := p.store.Pushed(ctx, p.wall.Now().Add(-firstPush)); err != nil || noted > p.at {
		p.at = noted // a restored backup brings its own position
		return err
	}
	away := map[wire.ClientID][]*store.Change{}
	fresh := map[wire.ClientID][]*store.Change{} // of connected users who had no unconfirmed messages
	for i := range some {
		m := &some[i]
		users, err := p.recipients(ctx, m)
		if err != nil {
			return err
		}
		var absent []wire.ClientID
		for _, name := range users {
			user := wire.ClientID{Tenant: m.Tenant, ID: name}
			switch d := p.unconfirmed[user]; {
			case name == store.UserOf(m.From):
			case d != nil:
				d.last = m.At
			case fresh[user] != nil, name != "" && p.connected(user):
				fresh[user] = append(fresh[user], m)
			case len(users) > pushStep:
				absent = append(absent, user)
			default:
				away[user] = append(away[user], m)
			}
		}
		if len(absent) > 0 {
			p.backlog.add(m, absent)
		}
	}
	hidden := p.hiddenOf(ctx, maps.Keys(fresh))
	for user, messages := range fresh {
		if hidden[user] {
			away[user] = append(away[user], messages...)
			continue
		}
		first, last := messages[0].At, messages[len(messages)-1].At
		p.unconfirmed[user] = &unconfirmed{since: first - 1, last: last, next: first, due: now + p.unnoticed, seen: now}
	}
	for user, messages := range away {
		if err := p.notify(ctx, user, messages); err != nil {
			return err
		}
	}
	p.at = some[len(some)-1].At
	return p.flush()
}

func (p *pusher) hiddenOf(ctx context.Context, users iter.Seq[wire.ClientID]) map[wire.ClientID]bool {
	if p.hidden == nil {
		return nil
	}
	return p.hidden(ctx, slices.Collect(users))
}

// recipients returns the users who get a change if it announces a message. One empty name stands for
// all members of a large group.
func (p *pusher) recipients(ctx context.Context, m *store.Change) ([]string, error) {
	if !store.Announces(m) || m.Withheld {
		return nil, nil
	}
	if m.To.Kind != wire.ToGroup {
		return []string{m.To.Name}, nil
	}
	r, err := p.store.Ask(ctx, store.MembersQuery{Tenant: m.Tenant, Group: m.To, Most: pushMembers + 1}, 0)
	if len(r.Members) > pushMembers {
		return []string{""}, nil
	}
	return r.Members, err
}

// review settles the unconfirmed messages of users who have stayed long enough, or have left or gone to the
// background. No message up to done needs an event any more.
func (p *pusher) review(ctx context.Context, now time.Duration) (done store.At, err error) {
	done = p.backlog.limit(p.at)
	hidden := p.hiddenOf(ctx, maps.Keys(p.unconfirmed))
	for user, d := range p.unconfirmed {
		if p.connected(user) && !hidden[user] {
			if d.seen = now; now >= d.due {
				d.since, d.next, d.due = d.next, d.last, now+p.unnoticed
			}
		} else if now-d.seen >= reconnects {
			if err := p.missed(ctx, user, d); err != nil {
				return 0, err
			}
		}
		if d.since < d.last {
			done = min(done, d.since)
		} else {
			delete(p.unconfirmed, user)
		}
	}
	return done, p.flush()
}

// missed reports the unconfirmed messages, because their recipient has left.
func (p *pusher) missed(ctx context.Context, user wire.ClientID, d *unconfirmed) error {
	for d.since < d.last {
		q := store.SyncQuery{Tenant: user.Tenant, User: user.ID, Since: d.since, Limit: store.MaxPage, Whole: 1}
		r, err := p.store.Ask(ctx, q, d.last)
		if err != nil {
			return err
		}
		var messages []*store.Change
		for i, m := range r.Changes {
			if store.Announces(&m) && m.At <= d.last && store.UserOf(m.From) != user.ID {
				messages = append(messages, &r.Changes[i])
			}
		}
		if err := p.notify(ctx, user, messages); err != nil {
			return err
		}
		d.since = r.At
	}
	return nil
}

// notify adds an event for each message that a user has not read, unless its conversation is muted. That includes
// the user's part of the backlog.
func (p *pusher) notify(ctx context.Context, user wire.ClientID, messages []*store.Change) error {
	if p.takesJobs != nil && user.ID != "" {
		if takes, err := p.takesJobs(ctx, user); err != nil || takes {
			p.backlog.take(user, nil)
			return err
		}
	}
	b, err := p.readBadge(ctx, user)
	if err != nil {
		return err
	}
	for _, m := range p.backlog.take(user, messages) {
		if p.mayNotify != nil && !p.mayNotify(user, m.From) {
			continue
		}
		h, err := b.head(ctx, m.Seen(user.ID))
		if err != nil {
			return err
		}
		if !m.Gone && m.Seq > h.Read && !h.Muted {
			p.events = append(p.events, p.event(user, m, b.unread))
		}
	}
	if len(p.events) < pushEvents {
		return nil
	}
	return p.flush()
}

// flush returns once the back end has the events.
func (p *pusher) flush() error {
	if len(p.events) > 0 && !p.deliver(p.events) {
		return store.ErrNotWriter // this node ends
	}
	p.events = nil
	return nil
}

func (p *pusher) event(to wire.ClientID, m *store.Change, unread int) webhook.Event {
	e := webhook.Event{
		ID: fmt.Sprintf("%s-%d-%016x", webhook.Kept, m.At, to.Hash()), Event: webhook.Kept, Time: m.Time.UTC(), Node: p.node,
		Client: to.ID, Tenant: to.Tenant, From: m.From, Seq: uint64(m.Seq), Unread: unread,
		Message: wire.MessageID{Instance: m.Sender, Counter: m.ID}.String(),
	}
	if m.To.Kind == wire.ToGroup {
		e.Group = m.To.Name
	}
	setText(&e, m)
	return e
}

// setText gives an event the beginning of a message.
func setText(e *webhook.Event, m *store.Change) {
	_, payload := m.Content()
	e.Text, e.Payload, e.Truncated = "", nil, len(payload) > pushBytes
	if start := payload[:min(len(payload), pushBytes)]; utf8.Valid(payload) {
		e.Text = strings.ToValidUTF8(string(start), "") // the cut may split a character
	} else {
		e.Payload = slices.Clone(start) // a waiting event must not hold the whole message
	}
}
