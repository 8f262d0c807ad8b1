package persist

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/filter"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// excludes reports whether the second node would leave the writer out of a publish.
func (w *world) excludes(topic string) bool {
	return w.nodes[1].summary.excludes(w.nodes[1].basis(), mqttstate.Topic{Name: topic})
}

func TestSummaryFollowsTheSubscriptions(t *testing.T) {
	inWorld(t, func(w *world) {
		w.subscriber("early", "early/#")
		c := w.connect(0, "late", Options{Expiry: Never})
		time.Sleep(2 * stampEvery)
		w.want("loaded", w.excludes("early/1"), false)
		w.want("before", w.excludes("late/1"), true)

		_, err := c.Subscribe(w.t.Context(), mqttmsg.Subscription{Filter: "late/+", QoS: 1}, false)
		w.want("subscribing", err, nil)
		w.want("at once", w.publishAll(&Publisher{}, text("late/1", 1, 1), text("t", 1, 2)), "[stored live]")

		w.want("unsubscribing", c.Unsubscribe(w.t.Context(), "", "late/+"), nil)
		time.Sleep(2 * stampEvery)
		w.want("after", w.excludes("late/1"), true)
	})
}

func TestSummaryEndsWithItsBasis(t *testing.T) {
	for name, fault := range map[string]func(*world){
		"no lease":  func(w *world) { w.dead.Store(true) },
		"no writer": func(w *world) { w.down.Store(true) },
		"restore":   func(w *world) { w.nodes[0].AnnounceRestore() },
	} {
		inWorld(t, func(w *world) {
			w.subscriber("a", "a")
			time.Sleep(2*stampEvery + maintenanceTick/2)
			w.want("before "+name, w.excludes("t"), true)
			fault(w)
			w.want(name, w.excludes("t"), false)
		})
	}
}

func TestSubscriptionNeedsEveryNode(t *testing.T) {
	inWorld(t, func(w *world) {
		c := w.connect(0, "a", Options{Expiry: Never})
		time.Sleep(2 * stampEvery)
		w.ignoresCalls.Store(true)
		_, err := c.Subscribe(w.t.Context(), mqttmsg.Subscription{Filter: "t", QoS: 1}, false)
		w.want("timed out", hasCode(err, wire.Timeout), true)
		time.Sleep(2 * stampEvery)
		w.want("after the next load", w.excludes("t"), false)
	})
}

func TestNoticesDuringALoad(t *testing.T) {
	var s summary
	b := basis{1, 1}
	s.beginLoad()
	s.add(filter.AppendKeys(nil, "", "t"))
	if !s.endLoad(filter.NewSummary(nil), b) || s.excludes(b, mqttstate.Topic{Name: "t"}) {
		t.Error("the load has lost a subscription")
	}
	s.beginLoad()
	s.drop()
	if s.endLoad(filter.NewSummary(nil), b) {
		t.Error("a load from before a restore is in use")
	}
}
