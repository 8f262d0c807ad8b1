package mqttstate_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/testdata/kit/tier"
)

func TestLowerEpochIsRefused(t *testing.T) {
	r := newRig(t)
	r.join("a", "t")
	old := r.epochs["a"]
	first := r.openOp("a", Open{Expiry: Never})
	r.want("an Open and its repeat", r.batch([]Op{first})[0], r.batch([]Op{first})[0])
	for _, c := range []Command{
		{Open: &Open{Owner: node1, CleanStart: true}},
		{Close: &Close{}},
		{Subscribe: &Subscribe{Subscription: sub("u", 1)}},
		{Unsubscribe: new(sub("t", 1))},
		{Publish: publishOf(text("t", "late"))},
		{Ack: &Ack{}},
		{Release: new(uint16(1))},
	} {
		c.Epoch = old
		r.want(fmt.Sprintf("%+v", c), r.try("a", c).Code, wire.NotOwner)
	}
	r.want("fetch", must(r.l.Fetch(&r.rows, []Cursor{{ID: "a", Epoch: old}})).Parts[0].Lost, true)
	r.leave("a")
	r.want("a repeat after the Close", r.batch([]Op{first})[0].Code, wire.NotOwner)
	another := Command{Epoch: 1, Open: &Open{Owner: node1, Cluster: 2, Expiry: Never}}
	r.want("another cluster on the same database", r.do("a", another).Found, true)
}

func TestSessionExpires(t *testing.T) {
	r := newRig(t)
	r.join("a", "t")
	r.pass(time.Hour)
	r.do("a", Command{Close: &Close{Expiry: 5}})
	r.publish(text("t", "1"))
	r.pass(5*time.Second - time.Millisecond)
	r.want("just before", r.head("a").Subscriptions, []Subscription{sub("t", 2)})
	r.pass(time.Millisecond)
	r.want("number", r.head("a").Number, 0)
	r.wantEmpty()

	r.join("a", "t")
	r.do("a", Command{Close: &Close{Expiry: 5}})
	r.now = r.now.Add(5 * time.Second)
	r.want("present although no maintenance has run", r.open("a", Open{Expiry: 1}).Found, false)
	r.do("a", Command{Close: &Close{}})
	r.wantEmpty()
}

func willOf(payload string, delay uint32) *Will {
	m := retain("status", payload)
	return &Will{Message: m.Append(nil), Delay: delay, Expiry: 60}
}

func TestWills(t *testing.T) {
	lost, unseen := &Close{SendWill: true, Expiry: 10}, &Close{Unseen: true}
	for name, c := range map[string]struct {
		delay uint32
		close *Close
		next  *Open // two seconds later
		want  int   // the second in which the will is sent; -1: never
	}{
		"goodbye":                     {0, &Close{Expiry: 10}, nil, -1},
		"lost":                        {0, lost, nil, 0},
		"node dies":                   {0, unseen, nil, 0},
		"node dies, with a delay":     {3, unseen, nil, 3},
		"session ends first":          {30, lost, nil, 10},
		"session ends at once":        {30, &Close{SendWill: true}, nil, 0},
		"back in time":                {3, lost, &Open{Expiry: 10}, -1},
		"back with a clean start":     {3, lost, &Open{CleanStart: true}, 2},
		"takeover":                    {0, nil, &Open{Expiry: 10}, 2},
		"takeover within the delay":   {3, nil, &Open{Expiry: 10}, -1},
		"takeover with a clean start": {3, nil, &Open{CleanStart: true}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.join("watcher", "status")
			r.open("a", Open{Expiry: 10, Will: willOf("dead", c.delay)})
			if c.close != nil {
				r.do("a", Command{Close: c.close})
				r.try("a", Command{Close: unseen}) // the writer may do so, too
			}
			for second := range 40 {
				if second == 2 && c.next != nil {
					r.open("a", *c.next)
				}
				r.want(fmt.Sprint("sending in second ", second), r.head("a").Sending, second == c.want)
				if r.wills() == "dead" {
					r.want("expiry", r.places("watcher")[0].m.Expires, r.now.Add(time.Minute).UnixMilli())
				}
				r.pass(time.Second)
			}
			want := "dead"
			if c.want < 0 {
				want = ""
			}
			r.want("queue", r.queue("watcher"), want)
			r.want("retained", r.retained("status"), want)
			r.discard("a", "watcher")
			r.wantEmpty()
		})
	}
}

func TestSessionWithOnlyAWill(t *testing.T) {
	r := newRig(t)
	r.want("nothing to store", r.open("a", Open{}).At, 0)
	r.open("a", Open{Will: willOf("dead", 30)})
	r.want("subscribe", r.try("a", Command{Subscribe: &Subscribe{Subscription: sub("t", 1)}}).Code, wire.BadRequest)
	r.want("connections", must(r.l.Connections(node1)), map[wire.ClientID]wire.Epoch{{ID: "a"}: r.epochs["a"]})
	r.want("present", r.open("a", Open{}).Found, false)
	r.want("wills", r.wills(), "dead")
	r.wantEmpty()
}

func TestDiscard(t *testing.T) {
	r := newRig(t)
	for _, id := range []string{"bob", "bob/phone", "bobby"} {
		r.join(id, "t")
	}
	r.open("bob/phone", Open{Expiry: Never, Will: willOf("dead", 0)})
	r.leave("bob")
	r.publish(text("t", "1"))
	before, _, _ := r.l.News(&NewsQuestion{Owner: node1})
	r.do("bob", Command{Discard: &Discard{}})
	news, _, _ := r.l.News(&NewsQuestion{Owner: node1, Since: before.Now, Copy: before.Copy})
	r.want("the connection must look", news.All, true)
	r.want("sessions", must(r.l.Stats()).Sessions, 1)
	r.want("wills", r.wills(), "")
	r.want("another user", r.queue("bobby"), "1")
	r.discard("bobby")
	r.wantEmpty()
}

func TestRetained(t *testing.T) {
	r := newRig(t)
	long := strings.Repeat("l", 600)
	topics := []string{"$SYS/a", "/", "a", "a.b", "a/", "a/b", "a/b/c", "ab", long + "/1", long + "/2"}
	for i, topic := range topics {
		r.publish(retain(topic, "old"))
		r.publish(retain(topic, "older"), retain(topic, fmt.Sprint(i)))
	}
	for name, want := range map[string]string{
		"a": "2", "a/#": "2 4 5 6", "a/+": "4 5", "+": "2 3 7", "+/+/c": "6", "$SYS/#": "0", "/#": "1", "b": "",
		long + "/1": "8", "+/2": "9", long + "/2/#": "9", long + "x/#": "",
	} {
		r.want(name, r.retained(name), want)
		r.join("a", name)
		r.want("queue for "+name, r.queue("a"), want)
		r.discard("a")
	}
	r.want("another tenant", len(must(r.l.RetainedPage(&r.rows, &RetainedQuestion{Tenant: "a", Filter: "#"}, r.now)).Messages), 0)
	r.want("count", must(r.l.Stats()).Retained, len(topics))
	for _, topic := range topics {
		r.publish(retain(topic, ""))
	}
	r.wantEmpty()
}

func TestRetainedComeBeforeNewerMessages(t *testing.T) {
	r := newRig(t)
	r.join("a")
	r.publish(retain("t/1", "replaced"), retain("t/2", "deleted"), mqttmsg.Message{Topic: "t/3", Retain: true, Payload: []byte("QoS 0")})
	r.batch([]Op{
		r.op("pub", Command{Publish: publishOf(retain("t/1", "1"))}),
		r.op("pub", Command{Publish: publishOf(retain("t/2", ""))}),
		r.op("a", Command{Subscribe: &Subscribe{Subscription: sub("t/+", 1), Retained: true}}),
		r.op("pub", Command{Publish: publishOf(retain("t/1", "2"))}),
	})
	places := r.places("a")
	r.want("queue", r.queue("a"), "1 2")
	r.want("flags", []bool{places[0].Retain, places[1].Retain}, "[true false]")
}

func TestRetainedExpire(t *testing.T) {
	r := newRig(t)
	m := retain("t", "1")
	m.Expires = r.now.UnixMilli() + 1000
	r.publish(m)
	r.want("maintenance", must(r.l.Maintenance(r.now)).Expiring, true)
	r.now = r.now.Add(time.Second)
	r.want("expired", r.retained("t"), "")
	keys, _, _ := ExpiredRetained(&r.rows, nil, r.now, nil)
	r.publish(retain("t", "2"))
	r.do("", Command{Sweep: &Sweep{Retained: keys}})
	r.want("a late sweep", r.retained("t"), "2")
	r.publish(m)
	r.wantEmpty()
}

func TestLimitOfShapes(t *testing.T) {
	r := newRig(t)
	r.join("a")
	var ops []Op
	for i := range MaxShapes + 10 {
		shape := strings.NewReplacer("0", "x/", "1", "+/").Replace(fmt.Sprintf("%09b", i)) + "#"
		ops = append(ops, r.op("a", Command{Subscribe: &Subscribe{Subscription: sub(shape, 1)}}))
	}
	for i, a := range r.batch(ops) {
		r.want(fmt.Sprint("shape ", i), a.Code == wire.Full, i >= MaxShapes)
	}
	r.join("b", "plain", strings.Repeat("y/", 9)+"#")
	r.discard("a")
	r.join("b", "+")
}

func TestLimitsOfSubscriptionsAndRetainedScans(t *testing.T) {
	tier.Long(t, "100,000 subscriptions and retained messages")
	r := newRig(t)
	r.once = true
	r.join("a")
	var ops []Op
	for i := range MaxSubscriptions + 1 {
		ops = append(ops, r.op("a", Command{Subscribe: &Subscribe{Subscription: sub(fmt.Sprint("s/", i), 1)}}))
	}
	answers := r.batch(ops)
	r.want("the last two", []wire.Code{answers[MaxSubscriptions-1].Code, answers[MaxSubscriptions].Code}, "[ok full]")
	page := r.head("a").Subscriptions
	next := must(r.l.Head(&HeadQuestion{ID: "a", Subscriptions: true, Skip: len(page)})).Subscriptions
	r.want("pages", len(page) < MaxSubscriptions && next[0].Filter > page[len(page)-1].Filter, true)

	var messages []mqttmsg.Message
	for i := range MaxRetainedScan {
		messages = append(messages, retain(fmt.Sprint("r/", i), "x"))
	}
	r.publish(append(messages, retain("one more", "x"))...)
	r.join("b")
	subscribe := func(name string) Op {
		return r.op("b", Command{Subscribe: &Subscribe{Subscription: sub(name, 1), Retained: true}})
	}
	answers = r.batch([]Op{subscribe("r/#"), subscribe("#"), subscribe("r/1")})
	r.want("scans", []wire.Code{answers[0].Code, answers[1].Code, answers[2].Code}, "[ok ok overloaded]")
	r.want("unqueued", []bool{answers[0].At != 0, answers[1].At != 0}, "[false true]")
	r.want("queued", r.head("b").Tail, MaxRetainedScan)
}
