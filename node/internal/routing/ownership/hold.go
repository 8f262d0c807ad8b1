package ownership

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/raftfsm"
)

// Hold registers h as the holder of its id, and so makes this node the id's owner. If the id already has a holder, Hold
// fences that holder first. With ifFree, Hold refuses h instead, unless the other holder is a login of the same
// program. On success, h has been opened under the returned epoch.
//
// If the former holder cannot be fenced at once, Hold calls waiting once, with the expected duration. A refusal is a
// *wire.Error.
//
// The caller must call Release once h is fenced, also after an error.
func (l *Incarnation) Hold(ctx context.Context, h Holder, ifFree bool, waiting func(time.Duration)) (wire.Epoch, error) {
	return l.hold(ctx, h, ifFree, waiting, new(bool))
}

// HoldContended is Hold. It also reports whether the id may have had another holder during the call.
func (l *Incarnation) HoldContended(ctx context.Context, h Holder, ifFree bool, waiting func(time.Duration)) (wire.Epoch, bool, error) {
	var contended bool
	epoch, err := l.hold(ctx, h, ifFree, waiting, &contended)
	return epoch, contended, err
}

// hold is Hold. It sets met if the id may have had another holder meanwhile.
func (l *Incarnation) hold(ctx context.Context, h Holder, ifFree bool, waiting func(time.Duration), met *bool) (wire.Epoch, error) {
	o := l.o
	if err := o.checkBan(ctx, h.Client()); err != nil {
		return 0, err
	}
	if err := o.checkDeviceOfPerson(ctx, h); err != nil {
		return 0, err
	}
	o.kickPersons(ctx, h)
	taking := takeovers{l: l, h: h, counted: lacksInstanceID(h)}
	// with DuplicateReject, the refusal of the state machine is the better answer
	replaces := !ifFree && o.cfg.Table.Settings().Duplicate != raftfsm.DuplicateReject
	if replaces {
		if err := taking.early(ctx); err != nil {
			return 0, err
		}
	}
	if err := l.begin(h, ifFree); err != nil {
		return 0, err
	}
	before, _ := l.neighbours(h.Client(), h)
	*met = true
	if replaces && l.isOutdated(h) {
		return 0, errNewerLogin
	}
	l.letFinish(ctx, h.Client(), h)
	if replaces && len(before) > 0 && !abandoned(h) {
		if err := l.handOverHere(ctx, h); err != nil {
			return 0, notRegistered(ctx, err)
		}
	}
	// The table lets a node replace its own holders. A login that begins after this check registers after h.
	isLatest := func() bool { return !replaces || !l.isOutdated(h) }
	var fenced wire.Epoch
	for {
		if abandoned(h) {
			return l.holdIfFree(ctx, h, fenced)
		}
		a, err := l.register(ctx, h, fenced, isLatest)
		switch {
		case errors.Is(err, errNewcomer):
			return 0, errNewerLogin
		case err != nil:
			return 0, notRegistered(ctx, err)
		case a.Code == raftfsm.OpOK:
			if a.tookOver {
				taking.did()
			}
			*met = len(before) > 0 || fenced != 0 || a.tookOver
			l.closeBanned(h) // see enforceBans
			return a.Epoch, nil
		case a.Code != raftfsm.OpHeld && a.Code != raftfsm.OpClassHeld:
			return 0, refusal(a.OpResult)
		case ifFree && a.HolderSession.Instance != h.ID().Instance:
			return 0, errTaken
		}
		if abandoned(h) {
			return l.holdIfFree(ctx, h, fenced)
		}
		if err := taking.from(a.HolderSession); err != nil {
			return 0, err
		}
		o.cfg.Log.Debug("a client is taken over", "client", h.Client().String(), "peer", a.Node, "epoch", uint64(a.Epoch))
		o.stats.Takeovers.Add(1)
		started := time.Now()
		if err := o.fence(ctx, h, a.OpResult, waiting); err != nil {
			return 0, err
		}
		o.cfg.TookOver(time.Since(started))
		fenced = a.Epoch
	}
}

var errTaken = wire.Errorf(wire.AlreadyOnline, "this id has another holder, and this login takes it only if it is free")

var errAbandoned = wire.Errorf(wire.ConnectionLost, "the connection ended during the login")

// abandoned reports whether the client behind h has left. Its login must neither fence nor replace
// a holder: that may be the same program after a restart.
func abandoned(h Holder) bool { return h.Abandoned() }

// lacksInstanceID reports whether h looks like another program after each reconnect. Its takeovers are
// free, as those of one program are.
func lacksInstanceID(h Holder) bool { return h.LacksInstanceID() }

// begin notes that h is about to register. With ifFree it refuses h if another program holds the id
// here, or is about to. The table cannot refuse h then, because a node may replace its own holders.
// For the same reason, it refuses a person if a program holds the id here.
func (l *Incarnation) begin(h Holder, ifFree bool) (err error) {
	another := func(x Holder) bool { return x != nil && x.ID().Instance != h.ID().Instance }
	isPerson := h.Role() == wire.OfPerson
	l.entries.change(h.Client(), func(c *Entry[Holder]) {
		switch has := func(is func(Holder) bool) bool { return is(c.Open) || slices.ContainsFunc(c.Pending, is) }; {
		case ifFree && has(another):
			err = errTaken
		case isPerson && has(isProgramsAndOpen):
			err = errProgramsID
		default:
			c.Begin(h)
		}
	})
	return err
}

// notRegistered explains a registration that got no answer.
func notRegistered(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return wire.Errorf(wire.LoginTimeout, "the registration was not agreed in time")
	}
	return wire.Errorf(wire.NoQuorum, "%v", err)
}

// refusal explains a final answer of the state machine to a registration.
func refusal(r raftfsm.OpResult) error {
	switch {
	case r.Code == raftfsm.OpBanned:
		return access.Banned(raftfsm.Ban{}) // the ban is a moment old, and this node's table does not have it yet
	case r.Code == raftfsm.OpStale:
		return wire.Errorf(wire.Superseded, "a later attempt of the same client is logged in")
	case r.Code == raftfsm.OpRejected && r.HolderClient != (wire.ClientID{}):
		return wire.Errorf(wire.AlreadyOnline,
			"another device of this class is online, %s, and the cluster rejects a second login", r.HolderClient.ID)
	case r.Code == raftfsm.OpRejected:
		return wire.Errorf(wire.AlreadyOnline,
			"this client id is online elsewhere and the cluster rejects a second login")
	case r.Code == raftfsm.OpOverloaded:
		return wire.Errorf(wire.Refused, "this user has %d devices online already", raftfsm.MaxDevices)
	}
	return wire.Errorf(wire.Internal, "registration: %s", r.Code)
}

// register proposes the registration of h and waits for the answer. fenced is the epoch of the
// former owner that no longer delivers; 0: none. may is as for proposer.addIf.
func (l *Incarnation) register(ctx context.Context, h Holder, fenced wire.Epoch, may func() bool) (answer, error) {
	op := operation{
		Kind: raftfsm.Register, Client: h.Client(), Session: h.ID(), Fenced: fenced,
		holder: h, answer: make(chan answer, 1),
	}
	if !l.proposer.addIf(op, may) {
		return answer{}, errNewcomer
	}
	select {
	case a := <-op.answer:
		return a, a.err
	case <-ctx.Done():
		return answer{}, context.Cause(ctx)
	}
}

// Release reports that h is fenced and will never be opened again. The cluster forgets its route,
// unless another login has taken the id over.
func (l *Incarnation) Release(h Holder) {
	// Both changes happen in one step. Otherwise the row would have no holder for a moment and look
	// like an error.
	l.proposer.together(func() *operation {
		var epoch wire.Epoch
		l.entries.change(h.Client(), func(c *Entry[Holder]) { epoch = c.Ended(h) })
		if epoch == 0 {
			return nil
		}
		return l.giveUp(h.Client(), epoch)
	})
}

// giveUp unregisters an epoch without deliveries, unless its row is left to a login elsewhere. The
// proposer is locked.
func (l *Incarnation) giveUp(id wire.ClientID, epoch wire.Epoch) *operation {
	if l.vacancies.Covers(id, epoch) {
		l.journal("fence", id, epoch, wire.SessionID{})
		return nil
	}
	return l.unregistration(id, epoch)
}

func (l *Incarnation) unregistration(id wire.ClientID, epoch wire.Epoch) *operation {
	l.journal("fence", id, epoch, wire.SessionID{})
	return &operation{Kind: raftfsm.Unregister, Client: id, Epoch: epoch}
}

// openTogether is the number of holders that are opened before other goroutines may run. A higher
// number would delay every message in flight.
const openTogether = 8

// answered tells the holders of a batch the state machine's answers. First every epoch is learnt,
// in the order of the batch. Then each winner is opened, after the holders that it replaces are
// fenced.
func (l *Incarnation) answered(ops []operation, r raftfsm.Result) {
	type registered struct {
		op      *operation
		res     raftfsm.OpResult
		open    bool
		closing []Holder
	}
	var all []registered
	for i := range ops {
		op, res := &ops[i], r.Ops[i]
		if op.told != nil { // first, so that a client is in its groups when it opens
			op.told(res, nil)
			continue
		}
		if op.Kind != raftfsm.Register {
			continue
		}
		t := registered{op: op, res: res}
		if res.Code == raftfsm.OpOK {
			l.entries.change(op.Client, func(c *Entry[Holder]) { t.open, t.closing = c.Learn(op.holder, res.Epoch) })
			for _, h := range t.closing {
				closeReplaced(h, op.Session, "")
			}
			if !t.open {
				op.holder.Close(wire.Replaced, "another login took over")
			}
		}
		all = append(all, t)
	}
	settle := func(t registered) {
		for _, h := range t.closing {
			<-fenceFor(h, t.op.Session)
		}
		if t.open {
			l.journal("open", t.op.Client, t.res.Epoch, t.op.Session)
			t.op.holder.Open(t.res.Epoch)
		} else if t.res.Code == raftfsm.OpOK {
			<-t.op.holder.Fenced()
			l.proposer.together(func() *operation { return l.giveUp(t.op.Client, t.res.Epoch) })
		}
		foreign := func(h Holder) bool { return h.ID().Instance != t.op.Session.Instance }
		t.op.answer <- answer{OpResult: t.res, tookOver: slices.ContainsFunc(t.closing, foreign)}
	}
	for i, t := range all {
		if len(t.closing) > 0 || !t.open && t.res.Code == raftfsm.OpOK {
			// A guest may take seconds to be fenced. The others must not wait.
			l.wg.Go(func() { settle(t) })
		} else {
			settle(t)
		}
		if i%openTogether == openTogether-1 {
			runtime.Gosched()
		}
	}
}

// forget drops the refusals that no answer can concern any more: every batch up to seq was
// answered.
func (l *Incarnation) forget(seq uint64, ids []wire.ClientID) {
	for _, id := range ids {
		l.entries.change(id, func(c *Entry[Holder]) { c.Answered(seq) })
	}
}

// closeReplaced closes a holder that the login by replaced. Without a text it gives the usual
// reason.
func closeReplaced(h Holder, by wire.SessionID, text string) {
	switch {
	case text != "":
		h.Close(wire.Replaced, text)
	case h.ID().Instance == by.Instance:
		h.Close(wire.Superseded, "a later connection of the same client took over")
	default:
		h.Close(wire.Replaced, "the same client id logged in elsewhere")
	}
}
