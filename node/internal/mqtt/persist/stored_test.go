package persist

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
	"imroute/testdata/kit/seed"
)

func TestCleanClientsStoreNothing(t *testing.T) {
	inWorld(t, func(w *world) {
		w.want("session", w.connect(1, "a", Options{}).Session == nil, true)
		w.want("concerns", w.nodes[1].Concerns(text("t", 2, "x")), false)
		w.want("ops without a store", w.ops.Load(), 0)

		w.subscriber("b", "wanted")
		before := w.ops.Load()
		w.want("session", w.connect(1, "a", Options{}).Session == nil, true)
		results := w.publishAll(&Publisher{}, text("t", 1, 1), text("wanted", 1, 2), text("t", 2, 3))
		w.want("results", results, "[live stored live]")
		w.want("ops", w.ops.Load()-before, 1)
	})
}

func TestUnwantedIsNeverRemembered(t *testing.T) {
	inWorld(t, func(w *world) {
		w.subscriber("other", "other")
		w.want("before", w.publishAll(&Publisher{}, text("t", 1, 1)), "[live]")
		c := w.subscriber("a", "t")
		w.want("after", w.publishAll(&Publisher{}, text("t", 1, 2)), "[stored]")
		w.want("got", c.news(), "[1=2]")
	})
}

func TestSharesWithoutAStoredMemberAreNamed(t *testing.T) {
	inWorld(t, func(w *world) {
		row := func(share string) string { return filter.Row("", "$share/"+share+"/t").Name }
		vacant := func() []string {
			result := make(chan Published, 1)
			q := Publication{Message: text("t", 1, 1), Mixed: []string{row("a"), row("b")}}
			w.nodes[1].Publish(&Publisher{}, q, func(r Published, _ *wire.Error) { result <- r })
			return (<-result).Vacant
		}
		c := w.subscriber("c")
		w.want("without members", vacant(), []string{row("a"), row("b")})
		_, err := c.Subscribe(w.t.Context(), mqttmsg.Subscription{Share: "a", Filter: "t", QoS: 1}, false)
		w.want("subscribe", err, nil)
		w.want("with a member", vacant(), []string{row("b")})
		w.want("unsubscribe", c.Unsubscribe(w.t.Context(), "a", "t"), nil)
		w.want("after it has left", vacant(), []string{row("a"), row("b")})
	})
}

func TestResume(t *testing.T) {
	inWorld(t, func(w *world) {
		c := w.subscriber("a", "t")
		c.set(4, false)
		expiring := text("t", 1, "expired")
		expiring.Expires = time.Now().Add(150 * time.Millisecond).UnixMilli()
		w.publishAll(&Publisher{}, text("t", 1, "a"), text("t", 2, "b"), text("t", 2, "c"), text("t", 1, "d"), expiring, text("t", 1, "e"))
		w.want("got", c.news(), "[1=a 2=b 3=c 4=d]")
		stored := make(chan *wire.Error)
		w.want("PUBREC for QoS 1", c.Received(1, nil), false)
		w.want("PUBREC", c.Received(2, func(why *wire.Error) { close(stored) }), true)
		<-stored
		time.Sleep(100 * time.Millisecond)
		c.Acked(4)
		c.Close(false, Never)

		next := w.connect(0, "a", Options{Expiry: Never}) // at once: the Close is still on its way
		w.want("present", next.Present(), true)
		w.want("subscriptions", next.Subscriptions(), []mqttmsg.Subscription{{Filter: "t", QoS: 2}})
		next.Start()
		w.want("got", next.news(), "[1 again=a 2 released 3 again=c 6=e]")
	})
}

func TestLongQueue(t *testing.T) {
	inWorld(t, func(w *world) {
		const count = MaxPacketID + 100
		c := w.subscriber("a", "t")
		messages, want := make([]*mqttmsg.Message, count), make([]string, count)
		for i := range messages {
			messages[i], want[i] = text("t", 1, i), fmt.Sprint(i%MaxPacketID+1, "=", i)
		}
		w.publishAll(&Publisher{}, messages...)
		time.Sleep(time.Second)
		got := c.news()
		w.want("without an ack", len(got), mqttstate.Window)
		c.set(-1, true)
		for i := range got {
			c.Acked(uint16(i + 1))
		}
		time.Sleep(time.Second)
		w.want("all in order", slices.Equal(append(got, c.news()...), want), true)
		w.want("left in the store", w.rows.Usage("").Messages, 0)
	})
}

// Publishers that repeat what has failed, as clients do after a reconnect, get everything through. No
// message comes before an earlier one.
func TestFailuresKeepTheOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(seed.Of(t), 1))
	inWorld(t, func(w *world) {
		c := w.subscriber("a", "t")
		c.set(-1, true)
		w.change(func() {
			w.fate = func(*mqttstate.Command) fate { return max(arrives, fate(random.IntN(30)-26)) }
		})
		const count = 300
		for next := 0; next < count; {
			var some []*mqttmsg.Message
			for i := next; i < min(next+20, count); i++ {
				some = append(some, text("t", 1, i))
			}
			results := w.publishAll(&Publisher{}, some...)
			good := slices.IndexFunc(append(results, ""), func(r string) bool { return r != "stored" })
			w.want("stored after a failure", slices.Contains(results[good:], "stored"), false)
			next += good
		}
		time.Sleep(10 * time.Second)
		highest := -1
		for _, got := range c.news() {
			var id, n int
			if _, err := fmt.Sscanf(got, "%d=%d", &id, &n); err != nil || n > highest+1 {
				t.Fatalf("%q follows %d", got, highest)
			}
			highest = max(highest, n)
		}
		w.want("last", highest, count-1)
		w.want("left in the store", w.rows.Usage("").Messages, 0)
	})
}

func TestRepeatedOpsTakeEffectOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		w.change(func() { w.fate = func(*mqttstate.Command) fate { return twice } })
		m := text("t", 2, "retained")
		m.Retain = true
		w.publishAll(&Publisher{}, m)
		c := w.subscriber("a", "t")
		w.publishAll(&Publisher{}, text("t", 2, "new"))
		w.want("got", c.news(), "[1=retained 2=new]")
	})
}

func TestRepeatedDeletionSparesTheNextSession(t *testing.T) {
	inWorld(t, func(w *world) {
		a := wire.ClientID{ID: "a"}
		var deletion *mqttstate.Command
		w.change(func() {
			w.fate = func(c *mqttstate.Command) fate {
				if c.Discard != nil {
					deletion = c
				}
				return arrives
			}
		})
		exists := func() bool {
			h, err := w.nodes[1].Head(w.t.Context(), a)
			w.want("error", err, nil)
			return h.Persistent
		}
		w.subscriber("a", "t")
		_, err := w.nodes[1].DeleteSession(w.t.Context(), a)
		w.want("error", err, nil)
		w.want("the first session exists", exists(), false)
		w.subscriber("a", "t")
		_, err = w.nodes[1].do(w.t.Context(), a, deletion)
		w.want("error", err, nil)
		w.want("the next session exists", exists(), true)
	})
}

func TestRefusalsLetThePublisherGoOn(t *testing.T) {
	inWorld(t, func(w *world) {
		c := w.subscriber("a", "t")
		c.set(0, false)
		largest := text("t", 1, strings.Repeat("x", 16<<20))
		tooLarge := text("t", 1, strings.Repeat("x", mqttstate.MaxCommand))
		unwanted := text("u", 1, strings.Repeat("x", mqttstate.MaxCommand))
		w.want("results", w.publishAll(&Publisher{}, largest, tooLarge, unwanted, text("t", 1, 1)), "[stored too_large live stored]")
	})
}

func will(payload string, delay uint32) Options {
	return Options{Expiry: Never, Will: &Will{Message: text("status", 0, payload), Delay: delay}}
}

func TestGoodbyeCountsAlthoughTheClientIsBackFirst(t *testing.T) {
	inWorld(t, func(w *world) {
		c := w.connect(1, "a", will("dead", 0))
		failures := 2
		w.change(func() {
			w.fate = func(c *mqttstate.Command) fate {
				if c.Close == nil || failures == 0 {
					return arrives
				}
				failures--
				return lost
			}
		})
		c.Close(false, Never)
		w.connect(0, "a", Options{Expiry: Never})
		time.Sleep(time.Minute)
		w.want("wills", w.sentWills(), "[]")
	})
}

func TestWillComesBeforeTheNextConnection(t *testing.T) {
	inWorld(t, func(w *world) {
		w.connect(1, "a", will("first", 0)).Close(true, Never)
		w.connect(1, "a", will("second", 0))
		w.want("after a Close", w.sentWills(), "[first]")
		w.dead.Store(true)
		w.connect(0, "a", Options{CleanStart: true})
		w.want("after a death", w.sentWills(), "[first second]")
	})
}

func TestWillsOfADeadNode(t *testing.T) {
	inWorld(t, func(w *world) {
		w.connect(0, "alive", will("alive", 0))
		w.connect(1, "a", will("at once", 0))
		w.connect(1, "b", will("delayed", 3))
		w.dead.Store(true)
		time.Sleep(3 * time.Second)
		w.want("wills", w.sentWills(), "[at once]")
		w.change(func() { w.publish = wire.Errorf(wire.Timeout, "no answer") })
		time.Sleep(time.Second)
		w.change(func() { w.publish = nil })
		time.Sleep(time.Second)
		attempts := len(w.sentWills())
		time.Sleep(time.Minute)
		w.want("attempts", attempts > 2 && attempts == len(w.sentWills()), true)
		w.change(func() {
			w.want("every attempt has one At", len(slices.CompactFunc(w.wills, func(x, y *mqttmsg.Message) bool { return x.At == y.At })), 2)
		})
	})
}

func TestOpenInDoubtLeavesNoConnection(t *testing.T) {
	inWorld(t, func(w *world) {
		w.change(func() { w.fate = func(*mqttstate.Command) fate { return unanswered } })
		_, err := w.nodes[1].Open(w.t.Context(), wire.ClientID{ID: "a"}, 1, Options{Will: will("dead", 0).Will}, nil)
		w.want("timeout", hasCode(err, wire.Timeout), true)
		w.change(func() { w.fate = nil })
		w.nodes[1].Flush(w.t.Context())
		st, err := w.nodes[1].Stats(w.t.Context())
		w.want("stats", fmt.Sprint(st, err), fmt.Sprint(mqttstate.Stats{}, nil))
		w.want("wills", w.sentWills(), "[]")
	})
}

func TestRestoredStoreEndsIdleConnections(t *testing.T) {
	inWorld(t, func(w *world) {
		c := w.subscriber("a", "t")
		w.want("before", c.news(), "[]")
		w.mqttState.Store(mqttstate.New())
		time.Sleep(2 * newsWait)
		w.want("after", c.news(), "[lost]")
	})
}

func TestPrivateGroups(t *testing.T) {
	inWorld(t, func(w *world) {
		member, outsider := w.subscriber("member/phone", "#"), w.subscriber("outsider", "#")
		secret := text("private", 1, "secret")
		secret.Retain = true
		w.publishAll(&Publisher{}, secret, text("open", 1, "news"))
		w.want("member", member.news(), "[1=secret 2=news]")
		w.want("outsider", outsider.news(), "[2=news]")
		for id, want := range map[string]int{"member": 1, "outsider": 0} {
			page, err := w.nodes[1].Retained(w.t.Context(), wire.ClientID{ID: id}, "#", "")
			w.want("retained for "+id, fmt.Sprint(len(page.Messages), err), fmt.Sprint(want, nil))
		}
	})
}

func TestLimitOfWills(t *testing.T) {
	inWorld(t, func(w *world) {
		w.connect(1, "a", will(strings.Repeat("x", maxWill-100), 0))
		_, err := w.nodes[1].Open(w.t.Context(), wire.ClientID{ID: "b"}, 9, will(strings.Repeat("x", 10*maxWill), 0), nil)
		w.want("too large", hasCode(err, wire.TooLarge), true)
	})
}
