package keep

import (
	"context"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node/clock"
	"imroute/node/history"
	"imroute/node/webhook"
)

const (
	// maxPushAge is how old a message may be to wake a phone.
	maxPushAge = time.Hour
	// tidyEvery is the longest time between two searches for messages that the rules no longer
	// keep.
	tidyEvery = 10 * time.Minute
	// pushMembers is the largest group whose members are told one by one.
	pushMembers = 1000
)

// tidy deletes what the rules no longer keep.
func (w *writer) tidy(ctx context.Context, c *home) error {
	now := time.Now()
	for from, first := []byte(nil), true; first || len(from) > 0; first = false {
		ops, next, err := c.Outdated(ctx, now, from)
		if err != nil {
			return err
		}
		if from = next; len(ops) > 0 {
			if err := w.do(c, ops...); err != nil {
				return err
			}
		}
	}
	return nil
}

// do appends the writer's own ops.
func (w *writer) do(c *home, ops ...history.Op) error {
	done := make(chan error, 1)
	c.Append(ops, func(_ []history.Answer, err error) { done <- err })
	return <-done
}

// keepPushing calls push while this node writes, if a back end wants to hear of messages.
func (k *Keeper) keepPushing() {
	for clock.Sleep(k.ctx, time.Second) {
		if c := k.copy.Load(); c != nil && c.IsLeader() && k.cfg.Webhook.Wants(webhook.Kept) {
			k.writer.push(k.ctx, c)
		}
	}
}

// push follows all changes and tells the back end of messages to users who are away. The store
// notes how far it has come. So the next writer repeats some messages, and leaves out none.
func (w *writer) push(ctx context.Context, c *home) {
	if _, err := w.lead(c); err != nil {
		return
	}
	at, err := c.Unpushed(ctx, time.Now().Add(-maxPushAge))
	for err == nil {
		var some []history.Change
		if some, err = c.Feed(ctx, at); !c.IsLeader() {
			return
		} else if err != nil {
			break
		}
		var all []webhook.Event
		counts := map[wire.ClientID]int{}
		for i := range some {
			if err = w.away(ctx, c, &some[i], counts, &all); err != nil {
				break
			}
		}
		if at = some[len(some)-1].At; len(all) == 0 {
			continue // the position is noted with the next message
		}
		if !w.k.cfg.Webhook.Deliver(all) {
			return
		}
		err = w.do(c, history.Op{Kind: history.Pushed, Seq: history.Seq(at)})
	}
	if ctx.Err() == nil && !errors.Is(err, history.ErrNotWriter) {
		w.k.cfg.Log.Warn("the back end does not hear of messages to users who are away; trying again", "err", err)
	}
}

// away adds the recipients of a message who have no connection. It notes in counts what they have
// not read.
func (w *writer) away(ctx context.Context, c *home, m *history.Change, counts map[wire.ClientID]int, to *[]webhook.Event) error {
	if m.Kind != history.Send || m.Gone || time.Since(m.Time) > maxPushAge {
		return nil
	}
	users := []string{m.To.Name}
	if m.To.Kind == wire.ToGroup {
		r, err := c.Ask(ctx, history.Question{Tenant: m.Tenant, With: m.To, Members: true}, 0)
		if err != nil {
			return err
		}
		if users = r.Members; len(users) > pushMembers {
			*to = append(*to, w.k.event(wire.ClientID{Tenant: m.Tenant}, m, 0))
			return nil
		}
	}
	from := history.UserOf(m.From)
	for _, user := range users {
		id := wire.ClientID{Tenant: m.Tenant, ID: user}
		if user == from || len(w.k.cfg.Table.Devices(id, nil)) > 0 {
			continue
		}
		n, known := counts[id]
		if !known {
			r, err := c.Ask(ctx, history.Question{Tenant: id.Tenant, User: user}, 0)
			if err != nil {
				return err
			}
			n = unread(&r)
			counts[id] = n
		}
		*to = append(*to, w.k.event(id, m, n))
	}
	return nil
}

func unread(r *history.Reply) (n int) {
	for _, h := range r.Heads {
		n += h.Unread
	}
	return n
}

// event tells a back end of a message to a user. Without an id, it is for all members of the group
// who are away.
func (k *Keeper) event(to wire.ClientID, m *history.Change, unread int) webhook.Event {
	e := webhook.Event{
		ID: fmt.Sprintf("%s-%d-%016x", webhook.Kept, m.At, to.Hash()), Event: webhook.Kept, Time: m.Time.UTC(), Node: k.cfg.Table.NameOf(k.cfg.Self),
		Client: to.ID, Tenant: to.Tenant, From: m.From, Seq: uint64(m.Seq), Unread: unread,
		Message: wire.MessageID{Instance: m.Sender, Counter: m.ID}.String(),
	}
	if m.To.Kind == wire.ToGroup {
		e.Group = m.To.Name
	}
	if utf8.Valid(m.Payload) {
		e.Text = string(m.Payload)
	} else {
		e.Payload = m.Payload
	}
	return e
}

// reconnects is how long a client may take to come back before its phone is woken.
const reconnects = 2 * time.Second

// Missed is called for a client whose connection broke. It may not have got what was written to it
// last. If the user does not come back, the back end hears of these messages again.
func (k *Keeper) Missed(client wire.ClientID) {
	client.ID = client.User()
	if k.position.Load() > 0 && k.cfg.Webhook.Wants(webhook.Kept) {
		_ = k.missed.Add(client) // the queue has room for all clients of a node
	}
}

func (k *Keeper) pushMissed(users []wire.ClientID) {
	if !clock.Sleep(k.ctx, reconnects) {
		return
	}
	for _, user := range users {
		if len(k.cfg.Table.Devices(user, nil)) > 0 {
			continue
		}
		r, err := k.Ask(k.ctx, history.Question{Tenant: user.Tenant, User: user.ID, Since: history.At(k.before.Load()), Limit: usualLimit}, false)
		if err != nil {
			k.cfg.Log.Debug("what did a client miss when its connection broke? Asking again", "client", user.String(), "err", err)
			_ = k.missed.Add(user) // after the others, and again after reconnects
			continue
		}
		read, total := map[history.Address]history.Seq{}, unread(&r)
		for _, h := range r.Heads {
			read[h.To] = h.Read
		}
		var all []webhook.Event
		for i := range r.Changes {
			c := &r.Changes[i]
			if c.Kind == history.Send && !c.Gone && history.UserOf(c.From) != user.ID && c.Seq > read[c.Seen(user.ID)] && time.Since(c.Time) < maxPushAge {
				all = append(all, k.event(user, c, total))
			}
		}
		if len(all) > 0 && !k.cfg.Webhook.Deliver(all) {
			return
		}
	}
}
