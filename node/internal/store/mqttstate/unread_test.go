package mqttstate_test

import (
	"fmt"
	"strings"
	"testing"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
)

func toBob(at uint64, payload string) Kept {
	return Kept{At: at, From: "ann", To: "bob", Payload: []byte(payload)}
}

func withProps(k Kept, m mqttmsg.Message) Kept {
	k.Props = m.Append(nil)
	return k
}

func TestFirstSubscriptionGetsUnreadMessages(t *testing.T) {
	r := newRig(t)
	r.batch(nil,
		toBob(1, "one"),
		withProps(toBob(2, "for the tablet"), mqttmsg.Message{QoS: 1, Topic: "bob/tablet"}),
		withProps(toBob(3, "expired"), mqttmsg.Message{QoS: 1, Expires: 1}),
		toBob(4, "two"),
	)
	r.open("bob/phone", Open{Expiry: Never})
	r.do("bob/phone", Command{Subscribe: &Subscribe{Subscription: sub("$u/bob", 0)}})
	r.want("with QoS 0", r.queue("bob/phone"), "")
	subscribe := r.op("bob/phone", Command{Subscribe: &Subscribe{Subscription: sub("$u/bob", 1)}})
	r.batch([]Op{subscribe, subscribe}, toBob(5, "three"))
	r.want("with QoS 1", r.queue("bob/phone"), "one two three")
	r.want("topic", r.places("bob/phone")[0].m.Topic, "$u/bob")
	r.want("the frozen row", r.rows.All()["u\x00bob"], []byte{5})

	r.discard("bob/phone")
	r.batch(nil, toBob(6, "four"))
	r.join("bob/phone", "$u/bob/phone", "$u/bob")
	r.want("in the next session", r.queue("bob/phone"), "four")
	r.join("bob/tablet", "$u/bob")
	r.want("on another device", r.queue("bob/tablet"), "")
	r.do("bob", Command{Discard: &Discard{}})
	r.wantEmpty()
}

func TestUnreadMessagesAreBounded(t *testing.T) {
	for _, c := range []struct{ stored, capacity, want int }{
		{MaxUnread, 1 << 30, MaxUnread},
		{10 * MaxUnread, 1 << 30, MaxUnread},
		{100, 20 * (RowBytes + 5), 20},
	} {
		r := newRig(t)
		for i := range c.stored {
			r.rows.Keep(uint64(i+1), new(toBob(uint64(i+1), fmt.Sprintf("%05d", i+1))))
		}
		r.open("bob", Open{Expiry: Never, QueueBytes: int64(c.capacity)})
		r.do("bob", Command{Subscribe: &Subscribe{Subscription: sub("$u/bob", 1)}})
		got := strings.Fields(r.queue("bob"))
		r.want("count", len(got), c.want)
		r.want("last", got[len(got)-1], fmt.Sprintf("%05d", c.stored))
	}
}

func TestABatchOpensFewInboxes(t *testing.T) {
	r := newRig(t)
	var ops []Op
	for i := range 200 {
		id := fmt.Sprint("device", i)
		ops = append(ops, r.openOp(id, Open{Expiry: Never}), r.op(id, Command{Subscribe: &Subscribe{Subscription: sub("$u/"+id, 1)}}))
	}
	answers := r.batch(ops)
	r.want("first", answers[1].Code, wire.OK)
	r.want("last", answers[len(ops)-1].Code, wire.Overloaded)
}
