package embedded

import (
	"context"
	"encoding/binary"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/walltime"
	"imroute/node/internal/store"
)

// limits implements store.Retaining.Limits.
func (s *State) limits(now time.Time, corrections walltime.Corrections) (store.Limits, error) {
	list, err := s.allRules()
	all := store.Limits{}
	for _, c := range list {
		var l store.Limit
		err := wire.Unmarshal(c.Payload, &l.Rules)
		if err == nil && l.Age > 0 {
			l.Old, err = s.ages.OlderThan(l.Age, now, corrections, s.times)
		}
		if err != nil {
			return nil, err
		}
		if l.Old <= s.now().first {
			l.Old = 0
		}
		all[c.Scope()] = l
	}
	return all, err
}

// Outdated returns ops that delete what the rules no longer keep. It looks at some conversations
// behind from, which is empty at first. next is empty after the last one.
func (s *State) Outdated(now time.Time, from []byte) (ops []store.Op, next []byte, err error) {
	return s.outdated(now, nil, from)
}

func (s *State) outdated(now time.Time, corrections walltime.Corrections, from []byte) (ops []store.Op, next []byte, err error) {
	limits, err := s.limits(now, corrections)
	if err != nil || len(limits) == 0 {
		return nil, nil, err
	}
	if len(from) == 0 {
		from = []byte{rowIndex}
	}
	for range store.MaxOutdated {
		k, _, err := s.row(from, []byte{rowIndex + 1}, false)
		if k == nil || err != nil {
			return append(ops, limits.Expiry()...), nil, err
		}
		if ops, err = s.shorten(ops, hash(k[1:17]), limits); err != nil {
			return nil, nil, err
		}
		from = after(k[:17])
	}
	return ops, from, nil
}

// withState calls use while the state cannot be replaced.
func (m *member) withState(use func(*State) error) (err error) {
	if err := m.machine.enter(); err != nil {
		return err
	}
	defer m.machine.leave(&err)
	return use(m.machine.state)
}

// Limits implements store.Storage.
func (m *member) Limits(_ context.Context, now time.Time) (limits store.Limits, err error) {
	err = m.withState(func(s *State) (err error) {
		limits, err = s.limits(now, m.clock.Corrections())
		return err
	})
	return limits, err
}

// Headers implements store.Storage.
func (m *member) Headers(_ context.Context, after, upTo store.At) (list []store.Change, err error) {
	err = m.withState(func(s *State) (err error) {
		for k, v := range s.rows(key(rowChange, nil, uint64(after)+1), key(rowChange, nil, uint64(upTo)+1), false, &err) {
			var c store.Change
			if err := store.DecodeChange(&c, v); err != nil {
				return err
			}
			header := store.Op{Kind: c.Kind, Tenant: c.Tenant, From: c.From, To: c.To, Seq: c.Seq}
			if list = append(list, store.Change{At: store.At(number(k, 0)), Op: header}); len(list) == store.MaxHeaders {
				break
			}
		}
		return err
	})
	return list, err
}

// Shorten implements store.Storage.
func (m *member) Shorten(_ context.Context, conversations []store.Op, limits store.Limits) (ops []store.Op, err error) {
	err = m.withState(func(s *State) (err error) {
		for i := 0; i < len(conversations) && err == nil; i++ {
			ops, err = s.shorten(ops, conversationOf(&conversations[i]), limits)
		}
		return err
	})
	return ops, err
}

// times implements store.Times.
func (s *State) times(after store.At, visit func(store.At, time.Time) bool) (err error) {
	p := s.now()
	if after = max(after, p.first); after >= p.last {
		return nil
	}
	for k, v := range s.rows(key(rowChange, nil, uint64(after)+1), key(rowChange, nil, uint64(p.last)+1), false, &err) {
		var c store.Change
		if err = store.DecodeChange(&c, v); err != nil || !visit(store.At(number(k, 0)), c.Time) {
			break
		}
	}
	return err
}

// before returns the last change before a time. It relies on rising times, so it must not decide on a deletion.
func (s *State) before(t time.Time) (store.At, error) {
	p := s.now()
	low, high := p.first, p.last // the answer lies in [low, high]
	for low < high {
		middle := low + (high-low+1)/2
		k, v, err := s.row(key(rowChange, nil, uint64(low)+1), key(rowChange, nil, uint64(middle)+1), true)
		var c store.Change
		if k != nil {
			err = store.DecodeChange(&c, v)
		}
		if err != nil {
			return 0, err
		}
		if k == nil || c.Time.Before(t) {
			low = middle
		} else {
			high = store.At(number(k, 0)) - 1
		}
	}
	return low, nil
}

// shorten adds the op that deletes messages of a conversation, if any are outdated.
func (s *State) shorten(ops []store.Op, conv hash, limits store.Limits) (_ []store.Op, err error) {
	in := key(rowIndex, []hash{conv})
	var oldest *store.Change // that is left
	for k := range s.rows(in, after(in), false, &err) {
		if oldest, err = s.change(store.At(number(k, 0))); err != nil || oldest != nil && oldest.Kind == store.Send {
			break
		}
		oldest = nil
	}
	if oldest == nil || err != nil {
		return ops, err
	}
	top, err := s.findHead(conv) // the heads in memory follow the rows a moment later
	if err != nil {
		return nil, err
	}
	r := store.RuleFor(limits, &oldest.Op)
	cut, known := r.Cut(store.Top{Seq: oldest.Seq, At: oldest.At}, top.Seq, s.now().timeline)
	if !known {
		cut, err = s.findCut(in, oldest.Seq, r)
	}
	if cut != 0 {
		ops = append(ops, store.Op{Kind: store.Forget, Tenant: oldest.Tenant, From: oldest.From, To: oldest.To, Seq: cut})
	}
	return ops, err
}

// findCut is store.Limit.Cut by a look at each message that stays. The conversation's rows begin with in.
func (s *State) findCut(in []byte, oldest store.Seq, r store.Limit) (_ store.Seq, err error) {
	var count, bytes uint64
	for k, v := range s.rows(in, after(in), true, &err) {
		seq := store.Seq(number(k, 1))
		if seq < oldest {
			break
		}
		if v[0] != byte(store.Send) {
			continue
		}
		count++
		bytes += uint64(binary.BigEndian.Uint32(v[5:]))
		if r.Count > 0 && count > r.Count || r.Bytes > 0 && bytes > r.Bytes || store.At(number(k, 0)) <= r.Old {
			return seq, nil
		}
	}
	return 0, err
}

func (s *State) allRules() (all []store.Change, err error) {
	for k, v := range s.rows([]byte{rowRules}, []byte{rowRules + 1}, false, &err) {
		all = append(all, store.RuleOf(string(k[1:]), slices.Clone(v)))
	}
	return all, err
}
