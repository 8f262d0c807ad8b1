package keep

import (
	"imroute/mesh/wire"
	"imroute/node/internal/history"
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
func (k *Keeper) Handle(s Session, groups Groups, f *wire.Frame) {
	if op, isOp := history.OpOfFrame(f, s.Client(), senderOf(s)); isOp {
		op.Screened = op.Kind == history.Append && k.screens(s, f.Kind)
		k.handleChange(s, groups, f.ID, op)
	} else if queries[f.Type] != nil {
		k.handleQuery(s, groups, f)
	} else {
		s.Answer(f.ID, wire.Outcome{Code: wire.BadRequest, Text: f.Type.String() + " is no request to the store"})
	}
}

func (k *Keeper) handleChange(s Session, groups Groups, id uint64, op history.Op) {
	group := wire.Topic{Tenant: op.Tenant, Kind: wire.TopicGroup, Name: op.To.Name}
	answer := func(a history.Answer, why *wire.Error) {
		if op.Kind == history.Join && a.Code == wire.Superseded { // the user has left since
			groups.Leave(group)
		}
		a, _ = history.Settle(&op, a)
		if text := history.Explain(op.Kind, a); why == nil && text != "" {
			why = &wire.Error{Code: a.Code, Text: text}
		}
		s.Ended(id, outcome(a, why))
	}
	switch op.Kind {
	case history.Join:
		groups.Join(group, func(why *wire.Error) {
			if why != nil {
				answer(history.Answer{}, why)
				return
			}
			k.Do(op, defaultTimeout, answer)
		})
		return
	case history.Recall:
		k.inSteps(k.Recall, op, defaultTimeout, answer)
		return
	case history.Leave:
		// A session that follows the group stays until the op takes effect.
		groups.Leave(group)
	}
	k.Do(op, defaultTimeout, answer)
}

func (k *Keeper) handleQuery(s Session, groups Groups, f *wire.Frame) {
	if f.Type != wire.TypeSync && f.Kind != wire.ToGroup && history.UserOf(f.To) != f.To {
		s.Answer(f.ID, wire.Outcome{Code: wire.BadRequest, Text: "to names a device, but conversations are between users"})
		return
	}
	r := k.ReaderOf(s, groups)
	if !r.busy.CompareAndSwap(false, true) {
		s.Answer(f.ID, wire.Outcome{Code: wire.Overloaded, Text: "one sync, list or fetch at a time: wait for its result"})
		return
	}
	f = f.Clone()
	if !k.group.Go(func() { queries[f.Type](r, f) }) {
		r.busy.Store(false)
	}
}
