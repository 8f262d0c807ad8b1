package ownership

import (
	"context"
	"errors"
	"time"

	"imroute/mesh"
	"imroute/mesh/wire"
	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/work"
	"imroute/raftfsm"
)

// When a client logs in while another node still owns its id, the former holder must stop receiving messages first.
// This file has both sides of that takeover. The new node asks the former owner to revoke the epoch, and waits until
// the former owner confirms that or its incarnation ends. The former owner confirms only after it has fenced its
// holder.

// revokeTry limits one attempt to reach the node of a former owner.
const revokeTry = time.Second

// fence returns once the former owner of h's id accepts no message under that epoch any more.
// Either its node confirmed this, or its incarnation has ended in the table. waiting is called if
// this takes a while.
func (o *Owner) fence(ctx context.Context, h Holder, former raftfsm.OpResult, waiting func(time.Duration)) error {
	q := wire.RevokeRequest{Client: h.Client(), Incarnation: former.Incarnation, Epoch: former.Epoch, By: h.ID()}
	q.ByPerson = h.Role() == wire.OfPerson
	if former.HolderClient != (wire.ClientID{}) {
		q.Client, q.Text = former.HolderClient, "another device of its class logged in: "+h.Client().ID
	}
	err := o.revoke(ctx, q, former.Node, h, waiting)
	if err != nil && ctx.Err() != nil {
		return wire.Errorf(wire.LoginTimeout,
			"the node that holds this client could not be reached, and its lease did not run out in time")
	}
	return err
}

// revoke asks a node to give an epoch up. It repeats the request until the node answers or its
// incarnation has ended. taker is nil for a kick.
func (o *Owner) revoke(ctx context.Context, q wire.RevokeRequest, at wire.NodeID, taker Holder, waiting func(time.Duration)) error {
	over, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	turns, done := o.endings.watch(at, q.Incarnation, func() { cancel(errEnded) })
	defer done()
	told := false
	tell := func() {
		if !told && waiting != nil {
			told = true
			waiting(o.cfg.Lease.length + o.cfg.Lease.margin + 4*o.cfg.Election)
		}
	}
	pauses := backoff.Policy{First: 50 * time.Millisecond, Max: time.Second, Jitter: backoff.Around}
	moving := false // the holder has begun to finish its work
	for attempt := 0; ; attempt++ {
		var reply wire.RevokeReply
		err := turns.take(over, tell)
		if err == nil {
			q.WaitMS = uint32(takerWaits(taker).Milliseconds())
			q.AgeMS = lateMS(taker)
			try, stop := context.WithTimeout(over, revokeTry)
			err = o.cfg.Quorum.Ask(try, at, wire.CallRevoke, q, &reply)
			stop()
			if err == nil && reply.Code == wire.AlreadyOnline {
				turns.pass()
				return errNewerLogin
			}
			if err == nil && reply.Code == wire.Forbidden {
				turns.pass()
				return errProgramsID
			}
			if (err != nil || reply.Code != wire.OK) && over.Err() == nil {
				tell()
				if moving = moving || reply.Code == wire.NotReady; reply.Code != wire.NotReady {
					clock.Sleep(over, pauses.Pause(attempt)) // within the turn, or a whole crowd would keep asking a dead node
				}
			}
			turns.pass()
		}
		switch {
		case err == nil && reply.Code == wire.OK:
			return nil
		case ctx.Err() != nil:
			if moving {
				o.withdraw(ctx, q, at)
			}
			return context.Cause(ctx)
		case errors.Is(context.Cause(over), errEnded):
			return nil
		}
	}
}

// HandleRevoke answers a node that wants an id which this node holds. The answer promises that this
// process delivers nothing more to the id under that epoch or an older one.
func (o *Owner) HandleRevoke(ctx context.Context, from wire.NodeID, q *wire.RevokeRequest) (*wire.RevokeReply, error) {
	if q.Incarnation > wire.Incarnation(o.last.Load()) {
		// That incarnation is another process's, which may still run. The other node sees its end in the table.
		return &wire.RevokeReply{Code: wire.Unavailable}, nil
	}
	l := o.Current()
	if l == nil || l.incarnation != q.Incarnation {
		// That incarnation is over. Either the table ended it before this process came up, or this
		// process has closed all its holders.
		return &wire.RevokeReply{Code: wire.OK}, nil
	}
	kick := q.Code != 0
	if !kick {
		if q.GivenUp {
			l.withdrawn(q.Client, q.Epoch)
			return &wire.RevokeReply{Code: wire.NotReady}, nil
		}
		if q.ByPerson && l.programHolds(q.Client) {
			return &wire.RevokeReply{Code: wire.Forbidden}, nil
		}
		l.letFinish(ctx, q.Client, nil)
		if l.hasNewer(q.Client, nil, q.By, q.AgeMS) {
			return &wire.RevokeReply{Code: wire.AlreadyOnline}, nil
		}
		finished, err := l.handOver(ctx, q.Client, q.By, q.Epoch, time.Duration(q.WaitMS)*time.Millisecond)
		if err != nil {
			return nil, err // the other node repeats the request
		}
		if !finished {
			return &wire.RevokeReply{Code: wire.NotReady}, nil
		}
	}
	if h := l.revoke(q, kick); h != nil {
		if kick {
			h.Close(q.Code, q.Text)
		} else {
			closeReplaced(h, q.By, q.Text)
		}
		o.cfg.Log.Debug("a client has moved", "client", q.Client.String(), "peer", from, "epoch", uint64(q.Epoch))
	}
	// Other holders may still be closing, because of an earlier Revoke or a login here. None of
	// them may write after the answer.
	for _, h := range l.entries.closing(q.Client) {
		select {
		case <-fenceFor(h, q.By):
		case <-ctx.Done(): // no answer: the other node repeats the request
			return nil, context.Cause(ctx)
		}
	}
	if kick {
		l.proposer.add(*l.unregistration(q.Client, q.Epoch))
	} else {
		// the next registration replaces the row
		l.journal("fence", q.Client, q.Epoch, wire.SessionID{})
	}
	return &wire.RevokeReply{Code: wire.OK}, nil
}

// revoke refuses the epoch and returns the holder to close, if there is one. Unless this is a kick,
// the row is left to the login elsewhere.
func (l *Incarnation) revoke(q *wire.RevokeRequest, kick bool) (h Holder) {
	p := l.proposer
	p.locked(func() {
		l.entries.change(q.Client, func(c *Entry[Holder]) { h, _ = c.Revoke(q.Epoch, p.inflight) })
		if p.inflight != 0 { // an answer of this batch may still bring a refused epoch
			p.refused = append(p.refused, q.Client)
		}
		if !kick {
			l.vacancies.Add(q.Client, q.Epoch, clock.Now()+l.o.cfg.Lease.length)
		}
	})
	if !kick {
		work.Wake(l.vacated)
	}
	return h
}

// Probe returns wire.OK if this node delivers to an id under an epoch at this moment.
func (o *Owner) Probe(id wire.ClientID, incarnation wire.Incarnation, epoch wire.Epoch) wire.Code {
	l := o.Current()
	switch {
	case l == nil || l.incarnation != incarnation:
		return wire.NotOwner
	case !o.cfg.Lease.Holds(clock.Now()):
		return wire.LeaseLost
	case l.Find(id, epoch) == nil:
		return wire.NotOwner
	}
	return wire.OK
}

// Kick closes the holder of a route, on whichever node the holder is. No login replaces the holder.
func (o *Owner) Kick(ctx context.Context, route raftfsm.Route, reason string) error {
	q := wire.RevokeRequest{
		Client: route.Client, Incarnation: route.Incarnation, Epoch: route.Epoch, Code: wire.Kicked, Text: reason,
	}
	err := o.revoke(ctx, q, route.Node, nil, nil)
	if errors.Is(err, mesh.ErrUnreachable) || ctx.Err() != nil {
		return wire.Errorf(wire.Unavailable,
			"the owner could not be reached and its lease has not run out yet: try again")
	}
	return err
}
