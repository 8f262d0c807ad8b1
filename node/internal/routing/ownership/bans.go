package ownership

import (
	"context"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/raftfsm"
)

// The state machine registers no banned client. This file closes the holders that registered
// earlier, and refuses banned clients without an entry in the log.

// checkBan returns an error if a client is banned. The ban may have been lifted a moment ago at
// another node, so this node's table must be up to date for a refusal.
func (o *Owner) checkBan(ctx context.Context, id wire.ClientID) error {
	rules := access.TableRules{Table: o.cfg.Table}
	if rules.MayConnect(id) == nil {
		return nil
	}
	if err := o.cfg.Quorum.Refresh(ctx); err != nil {
		return wire.Errorf(wire.NoQuorum, "%v", err)
	}
	if why := rules.MayConnect(id); why != nil {
		return why
	}
	return nil
}

// enforceBans closes the holders of clients that are banned from now on. A holder that registered
// before the ban may open after the event. So Hold checks once more after the opening.
func (l *Incarnation) enforceBans(events *raftfsm.Subscription) {
	table := l.o.cfg.Table
	for {
		e, err := events.Next(l.ctx)
		if err != nil {
			return // the incarnation ended
		}
		list := []raftfsm.Ban{{Client: e.Route.Client}}
		if e.Kind == raftfsm.Resync {
			list = table.Bans()
		}
		for _, b := range list {
			for _, d := range table.Devices(b.Client, nil) {
				if h := l.Current(d.Client); h != nil {
					l.closeBanned(h)
				}
			}
		}
	}
}

// closeBanned closes a holder if its client is banned.
func (l *Incarnation) closeBanned(h Holder) {
	rules := access.TableRules{Table: l.o.cfg.Table}
	if why := rules.MayConnect(h.Client()); why != nil {
		h.Close(why.Code, why.Text)
	}
}
