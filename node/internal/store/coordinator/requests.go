package coordinator

import (
	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// queries has the handler of each type of frame that reads the store.
var queries = map[wire.Type]func(*Reader, *wire.Frame){
	wire.TypeSync:      (*Reader).sync,
	wire.TypeFetch:     (*Reader).fetch,
	wire.TypeList:      (*Reader).list,
	wire.TypeRoster:    (*Reader).roster,
	wire.TypeReactions: (*Reader).reactors,
	wire.TypeUnread:    (*Reader).unread,
}

// Handle answers every frame about stored conversations but send. groups are those of the session.
// f is valid during the call only. Handle does not block.
func (k *Coordinator) Handle(s Session, groups Groups, f *wire.Frame) {
	if op, isOp := store.OpOfFrame(f, s.Client(), senderOf(s)); isOp {
		op.Screened = op.Kind == store.Append && k.clients.Screens(s, f.Kind)
		k.handleChange(s, groups, f.ID, op)
	} else if queries[f.Type] != nil {
		k.handleQuery(s, groups, f)
	} else {
		s.Answer(f.ID, wire.Outcome{Code: wire.BadRequest, Text: f.Type.String() + " is no request to the store"})
	}
}

func (k *Coordinator) handleChange(s Session, groups Groups, id uint64, op store.Op) {
	group := wire.Topic{Tenant: op.Tenant, Kind: wire.TopicGroup, Name: op.To.Name}
	answer := func(a store.Answer, why *wire.Error) {
		if op.Kind == store.Join && a.Code == wire.Superseded { // the user has left since
			groups.Leave(group)
		}
		a, _ = store.Settle(&op, a)
		if text := store.Explain(op.Kind, a); why == nil && text != "" {
			why = &wire.Error{Code: a.Code, Text: text}
		}
		s.Ended(id, outcome(a, why))
	}
	switch op.Kind {
	case store.Join:
		op.SelfMade = true
		groups.Join(group, func(why *wire.Error) {
			if why != nil {
				answer(store.Answer{}, why)
				return
			}
			k.Do(op, defaultTimeout, answer)
		})
		return
	case store.Read:
		if op.To.Kind == wire.ToClient && k.hasQueues() {
			user := wire.ClientID{Tenant: op.Tenant, ID: store.UserOf(op.From)}
			op.Queueing = &store.Queueing{OfKind: k.IsOfKind(user), ByProgram: k.clients.IsHeld(s)}
		}
	case store.Recall:
		k.inSteps(k.Recall, op, defaultTimeout, answer)
		return
	case store.Leave:
		// A session that follows the group stays until the op takes effect.
		groups.Leave(group)
	}
	k.Do(op, defaultTimeout, answer)
}

func (k *Coordinator) handleQuery(s Session, groups Groups, f *wire.Frame) {
	if f.Type != wire.TypeSync && f.Kind != wire.ToGroup && store.UserOf(f.To) != f.To {
		s.Answer(f.ID, wire.Outcome{Code: wire.BadRequest, Text: "to names a device, but conversations are between users"})
		return
	}
	r := k.ReaderOf(s, groups)
	if !r.busy.CompareAndSwap(false, true) {
		s.Answer(f.ID, wire.Outcome{Code: wire.Overloaded, Text: "one sync, list or fetch at a time: wait for its result"})
		return
	}
	if f.Type == wire.TypeFetch || f.Type == wire.TypeList {
		r.fetched.Store(true)
	}
	f = f.Clone()
	if !k.group.Go(func() { r.answer(f) }) {
		r.busy.Store(false)
	}
}

// answer carries out a query. A sync reviews the user's memberships as a part of its reads.
func (r *Reader) answer(f *wire.Frame) {
	only := f.To
	if f.Type == wire.TypeUnread {
		only = ""
	}
	isDirect := only != "" && store.AddressOf(f.Kind, only).Kind != wire.ToGroup && f.Type != wire.TypeRoster
	if f.Type != wire.TypeSync && !isDirect {
		if err := r.reviewSelfMade(only); err != nil {
			r.result(f.ID, 0, err)
			return
		}
	}
	queries[f.Type](r, f)
}
