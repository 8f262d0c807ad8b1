package mqttstate_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	. "imroute/node/internal/store/mqttstate"

	"imroute/node/internal/base/mqttmsg"
)

func TestAbsentMemberHandsOver(t *testing.T) {
	r := newRig(t)
	r.join("a", "$share/g/t", "$share/h/u", "own")
	once := func(payload string) mqttmsg.Message {
		m := text("t", payload)
		m.QoS = 2
		return m
	}
	r.publish(text("t", "seen"), text("t", "acked"), once("begun"), text("own", "own"), text("u", "other"), once("unseen"))
	r.do("a", Command{Close: &Close{Expiry: Never, Sent: 3, Ack: Ack{Done: []uint64{2}}}})
	r.join("b", "$share/g/t")
	r.pass(time.Second)
	r.want("after a moment", r.queue("b"), "")
	r.pass(time.Minute)
	r.want("b", r.queue("b"), "seen unseen")
	r.join("c", "$share/h/u")
	r.pass(0)
	r.want("c", r.queue("c"), "other")
	r.join("a")
	r.want("a", r.queue("a"), "begun own (gone) (gone)")
	r.ack("a", 3, 4, 5, 6)
	r.want("bytes", r.head("a").Bytes, 0)
	r.discard("a", "b", "c")
	r.wantEmpty()
}

// TestLongBacklogMovesOnce lets two workers take a backlog that lies between messages which must stay.
func TestLongBacklogMovesOnce(t *testing.T) {
	random, r := rand.New(rand.NewPCG(1, 2)), newRig(t)
	r.join("away", "$share/g/t", "own")
	r.leave("away")
	var want, got []string
	own := 0
	for range 40 {
		var batch []mqttmsg.Message
		for range 1 + random.IntN(200) {
			if len(want) > 1500 && random.IntN(10) == 0 {
				batch, own = append(batch, text("own", "own")), own+1
				continue
			}
			want = append(want, fmt.Sprint(len(want)))
			batch = append(batch, text("t", want[len(want)-1]))
		}
		r.publish(batch...)
	}
	r.join("a", "$share/g/t")
	r.join("b", "$share/g/t")
	for round := range 5 {
		r.pass(time.Minute)
		for _, id := range []string{"a", "b"} {
			var done []uint64
			for _, p := range r.places(id) {
				got, done = append(got, string(p.m.Payload)), append(done, p.n)
			}
			if round == 0 {
				r.want("the first part of "+id, len(done), 1024)
			}
			r.ack(id, done...)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	r.want("each job once", slices.Equal(got, want), true)
	r.join("away")
	left := slices.DeleteFunc(r.places("away"), func(p place) bool { return p.m == nil })
	r.want("its own messages", len(left), own)
	r.discard("away", "a", "b")
	r.wantEmpty()
}

func TestListOfSessions(t *testing.T) {
	r := newRig(t)
	for _, id := range []string{"d", "b", "a/1", "a", "c"} {
		r.join(id)
	}
	r.open("will only", Open{Will: willOf("gone", 0)})
	r.do("a", Command{Discard: &Discard{Exact: true}})
	ids := func(q ListQuestion) (ids []string) {
		for _, s := range must(r.l.List(&q)) {
			ids = append(ids, s.ID)
		}
		return ids
	}
	r.want("first page", ids(ListQuestion{Limit: 3}), "[a/1 b c]")
	r.want("next page", ids(ListQuestion{After: "c", Limit: 3}), "[d]")
	r.want("other tenant", ids(ListQuestion{Tenant: "x", Limit: 3}), "[]")
}
