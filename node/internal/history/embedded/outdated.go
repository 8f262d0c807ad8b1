package embedded

import (
	"encoding/binary"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
)

// rule is a Rules with its age as a change: what came up to there is too old.
type rule struct {
	history.Rules
	old history.At
}

// rulesOf returns all rules by scope, see Op.Scope.
func (s *State) rulesOf(now time.Time) (map[string]rule, error) {
	list, err := s.allRules()
	all := map[string]rule{}
	for _, c := range list {
		var r rule
		err := wire.Unmarshal(c.Payload, &r.Rules)
		if err == nil && r.Age > 0 {
			r.old, err = s.ages.OlderThan(r.Age, now, s.times)
		}
		if err != nil {
			return nil, err
		}
		all[c.Scope()] = r
	}
	return all, err
}

// Outdated returns ops that delete what the rules no longer keep. It looks at some conversations
// behind from, which is empty at first. next is empty after the last one.
func (s *State) Outdated(now time.Time, from []byte) (ops []history.Op, next []byte, err error) {
	rules, err := s.rulesOf(now)
	if err != nil || len(rules) == 0 {
		return nil, nil, err
	}
	if len(from) == 0 {
		from = []byte{rowIndex}
	}
	for range history.MaxOutdated {
		k, _, err := s.row(from, []byte{rowIndex + 1}, false)
		if k == nil || err != nil {
			return append(ops, s.expired(rules)...), nil, err
		}
		if ops, err = s.shorten(ops, k[:17], rules); err != nil {
			return nil, nil, err
		}
		from = after(k[:17])
	}
	return ops, from, nil
}

// expired returns the op that deletes what is too old for every rule.
func (s *State) expired(rules map[string]rule) []history.Op {
	old := rules[""].old
	for _, r := range rules {
		old = min(old, r.old)
	}
	if old <= s.now().first {
		return nil
	}
	return []history.Op{history.Expiry{UpTo: old}.Op()}
}

// times implements history.Times.
func (s *State) times(after history.At, visit func(history.At, time.Time) bool) (err error) {
	p := s.now()
	if after = max(after, p.first); after >= p.last {
		return nil
	}
	for k, v := range s.rows(key(rowChange, nil, uint64(after)+1), key(rowChange, nil, uint64(p.last)+1), false, &err) {
		var c history.Change
		if err = history.DecodeChange(&c, v); err != nil || !visit(history.At(number(k, 0)), c.Time) {
			break
		}
	}
	return err
}

// before returns the last change before a time. It relies on rising times, so it must not decide on a deletion.
func (s *State) before(t time.Time) (history.At, error) {
	p := s.now()
	low, high := p.first, p.last // the answer lies in [low, high]
	for low < high {
		middle := low + (high-low+1)/2
		k, v, err := s.row(key(rowChange, nil, uint64(low)+1), key(rowChange, nil, uint64(middle)+1), true)
		var c history.Change
		if k != nil {
			err = history.DecodeChange(&c, v)
		}
		if err != nil {
			return 0, err
		}
		if k == nil || c.Time.Before(t) {
			low = middle
		} else {
			high = history.At(number(k, 0)) - 1
		}
	}
	return low, nil
}

// shorten adds the op that deletes messages of a conversation, if any are outdated. Rows of the
// conversation begin with in.
func (s *State) shorten(ops []history.Op, in []byte, rules map[string]rule) (_ []history.Op, err error) {
	var oldest *history.Change // that is left
	for k := range s.rows(in, after(in), false, &err) {
		if oldest, err = s.change(history.At(number(k, 0))); err != nil || oldest != nil && oldest.Kind == history.Send {
			break
		}
		oldest = nil
	}
	if oldest == nil || err != nil {
		return ops, err
	}
	r, count, bytes := history.RuleFor(rules, &oldest.Op), uint64(0), uint64(0)
	if r.Count == 0 && r.Bytes == 0 && oldest.At > r.old {
		return ops, nil
	}
	for k, v := range s.rows(in, after(in), true, &err) {
		seq := history.Seq(number(k, 1))
		if seq < oldest.Seq {
			break
		}
		if v[0] != byte(history.Send) {
			continue
		}
		count++
		bytes += uint64(binary.BigEndian.Uint32(v[5:]))
		if r.Count > 0 && count > r.Count || r.Bytes > 0 && bytes > r.Bytes || history.At(number(k, 0)) <= r.old {
			return append(ops, history.Op{Kind: history.Forget, Tenant: oldest.Tenant, From: oldest.From, To: oldest.To, Seq: seq}), nil
		}
	}
	return ops, err
}

func (s *State) allRules() (all []history.Change, err error) {
	for k, v := range s.rows([]byte{rowRules}, []byte{rowRules + 1}, false, &err) {
		all = append(all, history.RuleOf(string(k[1:]), slices.Clone(v)))
	}
	return all, err
}
