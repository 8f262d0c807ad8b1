// Package admission asks the operator's back end before a client's message or join takes effect.
//
// Hooks asks, within a time limit. Queue keeps the frames of one session in order meanwhile, so that
// the session's reader is free for pings and acknowledgements.
package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/guard"
	"imroute/node/internal/base/quota"
	"imroute/node/internal/hooks"
	"imroute/node/internal/hooks/sender"
)

// Limits of the decisions of one hook.
const (
	defaultTimeout = 2 * time.Second
	maxTimeout     = 30 * time.Second
	atOnce         = 256 // on a node
)

// Config is what Hooks work with.
type Config struct {
	hooks.Hooks
	Webhook    hooks.Config
	MaxPayload int           // bytes
	Node       func() string // this node's name
	Log        *slog.Logger
}

// Hooks are the hooks of a node. Several goroutines may use them.
type Hooks struct {
	cfg     Config
	log     *guard.Log
	kinds   map[wire.Kind]bool // nil: every kind
	askers  []*sender.Asker
	message decider
	join    decider
	waiting atomic.Int64 // bytes in all queues
	copies  *quota.Budget
}

// decider has the state of one hook.
type decider struct {
	name    string
	failure wire.Code   // the result if the hook fails, unless the operator allows then
	slots   *quota.Pool // one for each call that has not returned
	stats   counters
}

// New checks the configuration. It returns nil if there is no hook.
func New(cfg Config) (*Hooks, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if !cfg.hasMessage() && !cfg.hasJoin() {
		return nil, nil
	}
	cfg.Timeout = cmp.Or(cfg.Timeout, defaultTimeout)
	h := &Hooks{
		cfg: cfg, log: guard.NewLog(cfg.Log), copies: quota.NewBudget(callBytes),
		message: decider{name: "message", failure: wire.Unavailable, slots: quota.NewPool(atOnce)},
		// The SDKs take an unavailable join for a sign that their session is about to end.
		join: decider{name: "join", failure: wire.Busy, slots: quota.NewPool(atOnce)},
	}
	var err error
	if h.kinds, err = parseKinds(cfg.Kinds); err != nil {
		return nil, err
	}
	if err := h.useWebhooks(); err != nil {
		return nil, err
	}
	return h, nil
}

func (c *Config) hasMessage() bool { return c.BeforeMessage != nil || c.Webhook.MessageURL != "" }
func (c *Config) hasJoin() bool    { return c.BeforeJoin != nil || c.Webhook.JoinURL != "" }

func (c *Config) validate() error {
	switch {
	case c.BeforeMessage != nil && c.Webhook.MessageURL != "":
		return errors.New("message-webhook: this node has a function for messages already")
	case c.BeforeJoin != nil && c.Webhook.JoinURL != "":
		return errors.New("join-webhook: this node has a function for joins already")
	case len(c.Kinds) > 0 && !c.hasMessage():
		return errors.New("message-webhook-kinds without --message-webhook URL")
	case c.StoredOnly && !c.hasMessage():
		return errors.New("message-webhook-stored without --message-webhook URL")
	case c.Streams != "" && !c.hasMessage():
		return errors.New("message-webhook-streams without --message-webhook URL")
	case c.Streams != "" && c.Streams != "whole" && c.Streams != "pieces":
		return fmt.Errorf("message-webhook-streams is %q: want whole or pieces", c.Streams)
	case (c.Timeout != 0 || c.OnFailure != "") && !c.hasMessage() && !c.hasJoin():
		return errors.New("hook-timeout or hook-failure without --message-webhook or --join-webhook URL")
	case c.Timeout != 0 && (c.Timeout < time.Millisecond || c.Timeout > maxTimeout):
		return fmt.Errorf("hook-timeout is %v: want 1ms to %v", c.Timeout, maxTimeout)
	case c.OnFailure != "" && c.OnFailure != "refuse" && c.OnFailure != "allow":
		return fmt.Errorf("hook-failure is %q: want refuse or allow", c.OnFailure)
	}
	return nil
}

func parseKinds(names []string) (map[wire.Kind]bool, error) {
	if len(names) == 0 {
		return nil, nil
	}
	kinds := map[wire.Kind]bool{}
	for _, name := range names {
		kind, err := wire.ParseKind(name)
		if err != nil {
			return nil, fmt.Errorf("message-webhook-kinds: %w", err)
		}
		kinds[kind] = true
	}
	if kinds[wire.ToClient] || kinds[wire.ToUser] { // otherwise a sender could choose the other one
		kinds[wire.ToClient], kinds[wire.ToUser] = true, true
	}
	return kinds, nil
}

// Close closes idle connections. h may be nil.
func (h *Hooks) Close() {
	if h == nil {
		return
	}
	for _, a := range h.askers {
		a.Close()
	}
}

// Timeout is the longest time that a decision takes.
func (h *Hooks) Timeout() time.Duration { return h.cfg.Timeout }

// WantsMessage reports whether messages to this kind of recipient need a decision.
func (h *Hooks) WantsMessage(kind wire.Kind) bool {
	return h.cfg.BeforeMessage != nil && (h.kinds == nil || h.kinds[kind])
}

// Spares reports whether a message passes without a decision because it is not stored.
func (h *Hooks) Spares(keep bool) bool { return h.cfg.StoredOnly && !keep }

// WantsWholeStreams reports whether the hook also decides on the whole text of a streamed message.
func (h *Hooks) WantsWholeStreams() bool { return h.cfg.Streams != "pieces" }

// LogRecall logs that the hook has refused the whole text of a streamed message.
func (h *Hooks) LogRecall(author wire.ClientID, why *wire.Error) {
	h.log.Write(slog.LevelWarn, "streamed message recalled", "a streamed message is recalled, because the message hook refuses its whole text",
		"client", author.String(), "reason", why.Text,
		"hint", "if the hook mistakes that text for a new message, start all nodes with --message-webhook-streams pieces")
}

// WantsJoins reports whether joins need a decision.
func (h *Hooks) WantsJoins() bool { return h.cfg.BeforeJoin != nil }

// Message decides on a message. It returns the payload to send, or the result for the sender.
func (h *Hooks) Message(ctx context.Context, m hooks.PendingMessage) ([]byte, *wire.Error) {
	if h.Spares(m.Keep) {
		return m.Payload, nil
	}
	ctx = quota.With(ctx, quota.Claimant{Tenant: m.From.Tenant})
	memory, err := h.reserveMemory(ctx, &m)
	if err != nil {
		h.message.stats.overloaded.Add(1)
		return nil, wire.Errorf(wire.Overloaded, "too many large messages wait for the back end's decision")
	}
	defer memory.Release()
	m.Change = cmp.Or(m.Change, "message")
	original := m.Payload
	m.Payload = append([]byte(nil), original...) // a hook that is late may still write to its copy
	allowed, why := h.decide(ctx, &h.message, m.From, func(ctx context.Context) error {
		return h.cfg.BeforeMessage(ctx, &m)
	})
	if !allowed {
		return original, why
	}
	if len(m.Payload) > h.cfg.MaxPayload {
		h.message.stats.refused.Add(1)
		return nil, wire.Errorf(wire.TooLarge, "the back end has changed the payload to %d bytes: at most %d", len(m.Payload), h.cfg.MaxPayload)
	}
	if string(m.Payload) == string(original) {
		h.message.stats.allowed.Add(1)
		return original, nil // only that one counts in its queue
	}
	h.message.stats.changed.Add(1)
	return m.Payload, nil
}

// Join decides on a join. It returns how far the hook allows it, or the result for the client.
func (h *Hooks) Join(ctx context.Context, j hooks.PendingJoin) (access.Consent, *wire.Error) {
	ctx = quota.With(ctx, quota.Claimant{Tenant: j.Client.Tenant})
	consent := access.Allowed // read only if the hook has returned
	allowed, why := h.decide(ctx, &h.join, j.Client, func(ctx context.Context) error {
		err := h.cfg.BeforeJoin(ctx, j)
		if errors.Is(err, hooks.GrantMatching) {
			consent, err = access.AllowedMatching, nil
		}
		return err
	})
	if !allowed {
		return access.NoConsent, why
	}
	h.join.stats.allowed.Add(1)
	return consent, nil
}

// decide calls a hook. If the hook fails and the operator allows then, both results are zero.
//
// Only a call that has begun can fail. So no client gets past the hook by crowding it, or by hanging
// up.
func (h *Hooks) decide(ctx context.Context, d *decider, client wire.ClientID, hook func(context.Context) error) (allowed bool, why *wire.Error) {
	if !h.takeSlot(ctx, d) {
		d.stats.overloaded.Add(1)
		return false, wire.Errorf(wire.Overloaded, "too many %ss wait for the back end's decision", d.name)
	}
	began := time.Now()
	err := h.call(ctx, d, hook)
	refusal, refused := errors.AsType[hooks.Refusal](err)
	switch {
	case errors.Is(err, sender.ErrUndecided), errors.Is(err, sender.ErrUnauthorized): // the hook may have meant to refuse, so nothing passes
		d.stats.record(time.Since(began), true)
		h.log.Write(slog.LevelError, d.name+" in doubt",
			"the "+d.name+" hook has not decided, so clients must try again: to refuse on purpose, answer 403",
			"client", client.String(), "err", err)
		return false, wire.Errorf(d.failure, "the back end has not decided on this %s: %v", d.name, err)
	case err == nil, refused:
		if d.stats.record(time.Since(began), false) {
			h.log.Write(slog.LevelInfo, d.name+" answers", "the "+d.name+" hook answers again")
		}
		if !refused {
			return true, nil
		}
		d.stats.refused.Add(1)
		return false, &wire.Error{Code: wire.Forbidden, Text: cmp.Or(string(refusal), "the back end refuses this "+d.name)}
	case ctx.Err() != nil:
		return false, wire.Errorf(d.failure, "the session ended before the back end had decided")
	}
	d.stats.record(time.Since(began), true)
	h.log.Write(slog.LevelError, d.name+" fails", "the "+d.name+" hook fails, and "+h.effect(d), "client", client.String(), "err", err)
	if h.cfg.OnFailure == "allow" {
		return false, nil
	}
	if errors.Is(err, sender.ErrUnusable) {
		return false, wire.Errorf(d.failure, "the back end must allow each %s, and its answer is not usable: the node's log shows why", d.name)
	}
	return false, wire.Errorf(d.failure, "the back end must allow each %s, and does not answer: try again later", d.name)
}

// effect says what happens while a hook fails.
func (h *Hooks) effect(d *decider) string {
	switch {
	case h.cfg.OnFailure != "allow":
		return d.name + "s are refused"
	case d == &h.join:
		return "clients join only the groups to which they have access without it"
	}
	return d.name + "s pass unchecked"
}

// takeSlot waits until another call may begin, at most as long as a call may take.
func (h *Hooks) takeSlot(ctx context.Context, d *decider) bool {
	ctx, cancel := context.WithTimeout(ctx, h.cfg.Timeout)
	defer cancel()
	return d.slots.Take(ctx, quota.Of(ctx), 1)
}

// call runs a hook, and gives its slot back when it returns. Nobody can wait for a function that
// ignores its context, so that one is left behind, and the slots bound their number.
func (h *Hooks) call(ctx context.Context, d *decider, hook func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, h.cfg.Timeout)
	defer cancel()
	result := make(chan error, 1)
	go func() {
		defer d.slots.Give(quota.Of(ctx), 1)
		defer func() {
			if p := recover(); p != nil {
				result <- fmt.Errorf("it panicked: %v\n%s", p, debug.Stack())
			}
		}()
		result <- hook(ctx)
	}()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return fmt.Errorf("no answer within %v", h.cfg.Timeout)
	}
}
