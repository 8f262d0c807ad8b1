package mqttstate_test

import (
	"fmt"
	"strings"
	"testing"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
)

// subscribeAll returns how many of n subscriptions are granted, and why the last one is refused.
func (r *rig) subscribeAll(id string, n int, filter func(int) string) (granted int, why Limit) {
	var ops []Op
	for i := range n {
		ops = append(ops, r.op(id, Command{Subscribe: &Subscribe{Subscription: sub(filter(i), 1)}}))
	}
	for _, a := range r.batch(ops) {
		if why = Limit(a.At); a.Code == wire.OK {
			granted++
		}
	}
	return granted, why
}

func TestEachUserHasAPartOfTheShapes(t *testing.T) {
	for old, others := range map[bool]int{false: 26, true: 0} {
		r := newRig(t)
		r.old = old
		for i, c := range []struct {
			id   string
			want int
		}{{"greedy/1", MaxShapes}, {"greedy/2", 0}, {"other", others}} {
			r.join(c.id)
			got, why := r.subscribeAll(c.id, 300, func(n int) string {
				return strings.NewReplacer("0", "x/", "1", "+/").Replace(fmt.Sprintf("%010b#", 300*i+n))
			})
			r.want(fmt.Sprint(c.id, " in an old log: ", old), fmt.Sprint(got, why), fmt.Sprint(c.want, ShapesLimit))
		}
		r.want("hints", len(must(r.l.Hints())), 1)
		r.discard("greedy/1", "greedy/2", "other")
		r.want("hints without sessions", len(must(r.l.Hints())), 0)
	}
}

func TestLimitsOfAUser(t *testing.T) {
	r := newRig(t)
	var ops []Op
	for i := range MaxUserSessions + 1 {
		ops = append(ops, r.openOp(fmt.Sprint("greedy/", i), Open{Expiry: Never}))
	}
	answers := r.batch(ops)
	r.want("the last session", answers[MaxUserSessions-1].Code, wire.OK)
	r.want("one more", answers[MaxUserSessions], Answer{Code: wire.Full, At: uint64(UserSessionsLimit)})
	r.want("one that exists", r.open("greedy/0", Open{Expiry: Never}).Found, true)
	r.want("another user's", r.open("other/0", Open{Expiry: Never}).Code, wire.OK)
	r.want("the hint", strings.Contains(fmt.Sprint(must(r.l.Hints())), `10000 of 10000 stored sessions of user "greedy"`), true)
	r.old = true
	r.want("in an old log", r.open("greedy/old", Open{Expiry: Never}).Code, wire.OK)
}
