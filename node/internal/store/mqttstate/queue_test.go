package mqttstate_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/walltime"
)

func TestMessageForManyIsWrittenOnce(t *testing.T) {
	r := newRig(t)
	copies := func() (n int) {
		for _, v := range r.rows.All() {
			n += bytes.Count(v, []byte("payload"))
		}
		return n
	}
	ids := []string{"a", "b", "c"}
	for _, id := range ids {
		r.join(id, "t/+")
		r.leave(id)
	}
	answers := r.publish(text("t/1", "payload"), text("other", "payload"))
	r.want("matched", []bool{answers[0].Found, answers[1].Found}, "[true false]")
	for _, id := range ids {
		r.want("copies", copies(), 1)
		r.want("present", r.open(id, Open{Expiry: Never}).Found, true)
		r.want(id, r.queue(id), "payload")
		r.ack(id, 1)
	}
	r.want("copies at the end", copies(), 0)
	r.discard(ids...)
	r.wantEmpty()
}

func TestOverlappingSubscriptionsGiveOneEntry(t *testing.T) {
	r := newRig(t)
	r.join("a")
	for _, s := range []Subscription{
		{Filter: "t/#", QoS: 1, ID: 7},
		{Filter: "t/+", ID: 3, RetainAsPublished: true},
		{Filter: "t/x", QoS: 2, ID: 5, NoLocal: true},
		{Filter: "zero"},
	} {
		r.do("a", Command{Subscribe: &Subscribe{Subscription: s}})
	}
	r.publish(
		mqttmsg.Message{Topic: "t/x", From: "b", QoS: 2, Retain: true, Payload: []byte("1")},
		mqttmsg.Message{Topic: "t/x", From: "a", QoS: 2},
		mqttmsg.Message{Topic: "t/x", From: "b"},
		text("zero", "for the live path"),
	)
	var got []string
	for _, p := range r.places("a") {
		got = append(got, fmt.Sprint(p.QoS, p.Retain, p.IDs))
	}
	r.want("entries", got, "[2 true [3 5 7] 1 false [3 7]]")
	r.want("wanted", must(r.l.Wanted([]Topic{{Name: "t"}, {Name: "zero"}, {Name: "u"}, {Tenant: "other", Name: "t"}})), "[true false false false]")
}

func TestAcksInAnyOrderOutliveTheConnection(t *testing.T) {
	r := newRig(t)
	r.join("a", "t")
	r.publish(text("t", "1"), text("t", "2"), text("t", "3"))
	r.publish(text("t", "4"))
	r.do("a", Command{Ack: &Ack{Done: []uint64{3, 99}, Received: []uint64{2, 3}}})
	r.do("a", Command{Close: &Close{Expiry: Never, Sent: 3}})
	r.join("a")
	r.want("queue", r.queue("a"), "1 (received) (done) 4")
	r.want("sent", r.head("a").Sent, 3)
	r.ack("a", 1, 2)
	r.want("queue", r.queue("a"), "4")
	r.join("a") // without a Close, anything may have been sent
	r.want("sent", r.head("a").Sent, 4)
}

func TestWindow(t *testing.T) {
	r := newRig(t)
	r.join("a", "t")
	r.publish(slices.Repeat([]mqttmsg.Message{text("t", "x")}, Window+5)...)
	r.want("places", len(r.places("a")), Window)
	r.ack("a", 2, Window+1)
	r.want("places while the first is open", len(r.places("a")), Window)
	r.ack("a", 1)
	places := r.places("a")
	r.want("last place", places[len(places)-1].n, Window+2)
	r.want("a place that was never sent", places[Window-2].Step, Waiting)
	r.discard("a")
	r.wantEmpty()
}

func TestFullQueueDropsOnlyItsOwnMessages(t *testing.T) {
	r := newRig(t)
	m := text("t", "1")
	r.join("large", "t")
	r.join("small", "t")
	r.open("small", Open{Expiry: Never, QueueBytes: 2 * int64(RowBytes+len(m.Append(nil)))})
	answers := r.publish(text("t", "1"), text("t", "2"), text("t", "3"))
	r.want("told", []bool{answers[1].Dropped, answers[2].Dropped, answers[2].Found}, "[false true true]")
	r.want("losing", must(r.l.Maintenance(r.now)).Losing, map[wire.ClientID]int64{{ID: "small"}: 1})
	r.want("small", r.queue("small"), "1 2")
	r.want("large", r.queue("large"), "1 2 3")
	r.ack("small", 1)
	r.want("losing when half empty", must(r.l.Stats()).Losing, 0)
	r.publish(text("t", "4"))
	r.want("small", r.queue("small"), "2 4")
	r.want("dropped", must(r.l.Stats()).Dropped, 1)
}

func TestFullStore(t *testing.T) {
	r := newRig(t)
	r.join("a", "t")
	r.publish(text("t", "1"), retain("r", "kept"))
	r.quota = r.rows.Usage("").Bytes
	for _, storeFull := range []bool{false, true} {
		ops := []Op{
			r.op("pub", Command{Publish: publishOf(text("t", "2"))}),
			r.op("pub", Command{Publish: publishOf(retain("r2", "2"))}),
			r.op("a", Command{Subscribe: &Subscribe{Subscription: sub("u", 1)}}),
			r.openOp("b", Open{Expiry: 1}),
			r.op("pub", Command{Publish: publishOf(text("nobody", "2"))}),
			r.op("pub", Command{Publish: publishOf(retain("r3", ""))}),
			r.openOp("a", Open{Expiry: Never}),
		}
		for i := range ops {
			ops[i].StoreFull = storeFull
		}
		var codes []wire.Code
		for _, a := range r.batch(ops) {
			codes = append(codes, a.Code)
		}
		r.want("codes", codes, "[full full full full ok ok ok]")
		r.quota = 0
	}
	r.want("queue", r.queue("a"), "1")
}

func TestCorrectionOfTheTimeExpiresNothing(t *testing.T) {
	r := newRig(t)
	r.join("a", "t")
	r.leave("a")
	m := retain("t", "1")
	m.Expires = r.now.Add(time.Hour).UnixMilli()
	r.publish(m)
	from := r.now.Add(20 * time.Minute)
	r.now = from.AddDate(1, 0, 0)
	r.corrections = walltime.Corrections{{From: from.UnixMilli(), To: r.now.UnixMilli()}}
	r.pass(39 * time.Minute)
	r.want("retained", r.retained("t"), "1")
	r.want("queued", must(r.l.List(&ListQuestion{Limit: 1}))[0].Queued, 1)
	r.pass(2 * time.Minute)
	r.want("messages", r.rows.Usage("").Messages, 0)
}

func TestExpiredMessagesLeaveAnAbsentQueue(t *testing.T) {
	r := newRig(t)
	r.join("a", "t")
	r.leave("a")
	expiring := func(payload string, d time.Duration) mqttmsg.Message {
		m := text("t", payload)
		m.Expires = r.now.Add(d).UnixMilli()
		return m
	}
	r.publish(slices.Repeat([]mqttmsg.Message{expiring("soon", time.Second)}, 1500)...)
	r.publish(expiring("later", time.Hour), text("t", "never"))
	r.pass(time.Minute)
	r.want("messages", r.rows.Usage("").Messages, 2)
	r.pass(time.Hour)
	r.join("a")
	r.want("queue", r.queue("a"), "never")
}

func TestStreams(t *testing.T) {
	r := newRig(t)
	r.join("a", "t")
	send := func(stream, id uint64, storeFull bool) wire.Code {
		op := r.op("pub", Command{Publish: publishOf(text("t", fmt.Sprint(stream, ".", id)))})
		op.Stream, op.ID, op.StoreFull = stream, id, storeFull
		return r.batch([]Op{op})[0].Code
	}
	r.want("first", send(7, 1, false), wire.OK)
	r.want("repeat", send(7, 1, false), wire.OK)
	r.want("after a gap", send(7, 3, false), wire.OutOfOrder)
	r.want("in the middle of an unknown stream", send(8, 2, false), wire.OutOfOrder)
	r.want("refused", send(7, 2, true), wire.Full)
	r.want("next", send(7, 3, false), wire.OK)
	r.want("repeat of the refused one", send(7, 2, false), wire.Unknown)
	r.want("queue", r.queue("a"), "7.1 7.3")
	r.discard("a")
	r.wantEmpty()
}

func TestQoS2IsStoredOnceAcrossConnections(t *testing.T) {
	r := newRig(t)
	r.join("a", "t")
	r.join("pub")
	publish := func(payload string) Answer {
		c := publishOf(mqttmsg.Message{Topic: "t", QoS: 2, Payload: []byte(payload)})
		c.PacketID = 9
		return r.do("pub", Command{Publish: c})
	}
	first := publish("1")
	r.join("pub")
	r.want("repeat", publish("1"), Answer{Code: wire.OK, At: first.At, Found: true, Repeat: true})
	r.want("release", r.do("pub", Command{Release: new(uint16(9))}).Found, true)
	r.want("second release", r.do("pub", Command{Release: new(uint16(9))}).Found, false)
	r.want("the id is free", publish("2").Repeat, false)
	r.want("queue", r.queue("a"), "1 2")
	r.discard("a", "pub")
	r.wantEmpty()
}

func TestShares(t *testing.T) {
	r := newRig(t)
	for _, id := range []string{"a", "b", "c"} {
		r.join(id, "$share/g/t/#")
	}
	r.join("plain", "t/#")
	r.leave("c")
	r.publish(text("t", "1"), text("t", "2"), text("t", "3"))
	r.want("connected members in turn", r.queue("a")+", "+r.queue("b"), "1 3, 2")
	row := filter.Row("", "$share/g/t/#").Name
	served, only := publishOf(text("t", "served")), publishOf(retain("t", "only"))
	served.Served, only.Only = []string{row}, []string{row}
	r.do("pub", Command{Publish: served})
	r.do("pub", Command{Publish: only})
	r.want("plain", r.queue("plain"), "1 2 3 served")
	r.want("b", r.queue("b"), "2 only")
	r.want("retained", r.retained("#"), "")
	r.leave("a")
	r.leave("b")
	r.publish(text("t", "absent"))
	r.join("c")
	r.want("c", r.queue("c"), "absent")
}

func TestShareGetsWhatAnEndedMemberHasLeft(t *testing.T) {
	r := newRig(t)
	r.join("a", "$share/g/t", "own")
	once := func(payload string) mqttmsg.Message {
		m := text("t", payload)
		m.QoS = 2
		return m
	}
	r.publish(text("t", "acked"), text("t", "seen"), text("t", "acked early"), once("seen once"), once("unseen"), text("own", "own"))
	r.join("b", "$share/g/t")
	r.do("a", Command{Close: &Close{Sent: 4, Ack: Ack{Done: []uint64{1, 3}}}})
	r.pass(0)
	r.want("b", r.queue("b"), "seen unseen")
	r.discard("b")
	r.wantEmpty()
}

func TestMessagesOfConversations(t *testing.T) {
	r := newRig(t)
	r.join("bob/phone", "$u/bob/phone", "team/+", "$share/g/#")
	r.join("bob", "$u/bob")
	r.join("eve", "$u/eve", "$u/bob")
	r.batch(nil,
		Kept{At: 1, From: "ann", To: "bob", Sender: 5, ID: 6, Payload: []byte("direct")},
		Kept{At: 2, From: "ann", To: "team/a", ToGroup: true, Payload: []byte("group")},
		Kept{At: 3, Tenant: "other", From: "ann", To: "bob", Payload: []byte("other tenant")},
		Kept{At: 4, From: "ann", To: "$u/bob", ToGroup: true, Payload: []byte("no inbox")},
	)
	r.publish(text("$u/bob", "no inbox"))
	r.want("phone", r.queue("bob/phone"), "direct group group")
	r.want("eve", r.queue("eve"), "")
	for _, id := range []string{"bob", "bob/phone"} {
		r.want(id, *r.places(id)[0].m, mqttmsg.Message{Topic: "$u/" + id, From: "ann", QoS: 1, At: 1, Sender: 5, Counter: 6, Payload: []byte("direct")})
	}
	r.rows.Keep(1, nil)
	r.want("after a recall", r.queue("bob/phone"), "(gone) group group")
	r.discard("eve")
	r.do("bob", Command{Discard: &Discard{}})
	r.wantEmpty()
}

func TestRepliesAreBounded(t *testing.T) {
	r := newRig(t)
	r.once = true
	var cursors []Cursor
	for i := range 8 {
		id := fmt.Sprint("c", i)
		r.join(id, id)
		r.publish(retain(id, strings.Repeat("x", 1<<20)), text(id, "next"))
		cursors = append(cursors, Cursor{ID: id, Epoch: r.epochs[id]})
	}
	fetched := must(r.l.Fetch(&r.rows, cursors))
	page := must(r.l.RetainedPage(&r.rows, &RetainedQuestion{Filter: "#"}, r.now))
	r.want("messages in a fetch", len(fetched.Messages), 2)
	r.want("messages in a page", len(page.Messages), 2)
	r.want("bytes in all pages", len(r.retained("#")), 8<<20+7)
}

func TestNews(t *testing.T) {
	r := newRig(t)
	r.join("a", "a")
	r.join("b", "b")
	q := NewsQuestion{Owner: node1}
	ask := func() (News, <-chan struct{}) {
		n, more, err := r.l.News(&q)
		q.Since, q.Copy = must(n, err).Now, n.Copy
		return n, more
	}
	n, more := ask()
	r.want("the first answer of a copy", n.All, true)
	r.publish(text("a", "1"))
	select {
	case <-more:
	default:
		t.Error("nobody was woken")
	}
	n, _ = ask()
	r.want("news", n.Sessions, []uint64{r.head("a").Number})
	n, _ = ask()
	r.want("old news", fmt.Sprint(n.Sessions, n.All), "[] false")
}
