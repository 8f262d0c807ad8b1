package coordinator

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/hooks/sender"
	"imroute/node/internal/store"
	"imroute/node/webhook"
)

// stillDue returns the events without those of kind kept that must no longer be sent: the message
// was recalled or deleted, a ban or block has come, or the user has lost access to its group. The webhook
// asks before each attempt, and may do so long after this node has stopped writing. The others get the
// present text of their message.
func (k *Coordinator) stillDue(ctx context.Context, events []webhook.Event) (due []webhook.Event, err error) {
	if k.ctx.Err() != nil {
		return nil, sender.ErrGivenUp // the next writer repeats the events
	}
	if !k.hasRules(ctx) {
		return nil, errStarting
	}
	p := k.prover.prove(ctx)
	if p.err != nil {
		return nil, p.err
	}
	intact := map[string]*store.Change{} // by message id; the members of a group share the answer
	for _, e := range events {
		if _, known := intact[e.Message]; !known {
			if intact[e.Message], err = k.intact(ctx, &e, p.last); err != nil {
				return nil, err
			}
		}
		if intact[e.Message] == nil || !k.rules().MayNotify(wire.ClientID{Tenant: e.Tenant, ID: e.Client}, e.From) {
			continue
		}
		excluded, err := k.excluded(ctx, &e, p.last)
		if err != nil {
			return nil, err
		}
		if !excluded {
			setText(&e, intact[e.Message])
			due = append(due, e)
		}
	}
	return k.withoutLapsedPushes(ctx, due, p.last)
}

// excluded reports whether an event is for a user who is not in its private group after the change
// last. The event of a large group names no user.
func (k *Coordinator) excluded(ctx context.Context, e *webhook.Event, last store.At) (bool, error) {
	if e.Group == "" || e.Client == "" || !k.rules().Private(e.Tenant, e.Group) {
		return false, nil
	}
	q := store.PageQuery{Tenant: e.Tenant, User: e.Client, With: store.AddressOf(wire.ToGroup, e.Group)}
	r, err := k.ask(ctx, q, last, false)
	return len(r.Heads) == 0, err
}

// intact returns the message of an event if it still has a payload after the change last, or nil.
func (k *Coordinator) intact(ctx context.Context, e *webhook.Event, last store.At) (*store.Change, error) {
	with := store.Address{Name: e.Client}
	if e.Group != "" {
		with = store.Address{Kind: wire.ToGroup, Name: e.Group}
	}
	seq := store.Seq(e.Seq)
	r, err := k.ask(ctx, store.OneMessageQuery(&store.Op{Tenant: e.Tenant, From: e.From, To: with, Seq: seq}), last, false)
	if len(r.Changes) == 1 && r.Changes[0].Seq == seq && !r.Changes[0].Gone {
		return &r.Changes[0], err
	}
	return nil, err
}
