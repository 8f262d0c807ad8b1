package persist

import (
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store/mqttstate"
)

// liveText is a message that comes to a client live.
type liveText struct {
	to   *client
	text string
}

func (l liveText) Post() {
	l.to.mu.Lock()
	defer l.to.mu.Unlock()
	l.to.got = append(l.to.got, l.text)
}

func (c *client) live(text string, size int) {
	if l := (liveText{c, text}); !c.Hold(l, size) {
		l.Post()
	}
}

// store publishes a message of a connection at the second node.
func (w *world) store(epoch wire.Epoch, m *mqttmsg.Message) (at uint64, why *wire.Error) {
	done := make(chan struct{})
	w.nodes[1].Publish(new(Publisher), Publication{Message: m, Epoch: epoch}, func(r Published, failed *wire.Error) {
		at, why = r.At, failed
		close(done)
	})
	<-done
	return at, why
}

func value(topic, payload string) *mqttmsg.Message {
	m := text(topic, 1, payload)
	m.Retain = true
	return m
}

func TestLiveMessagesWaitForTheQueue(t *testing.T) {
	inWorld(t, func(w *world) {
		w.subscriber("sub", "t").Close(false, Never)
		w.store(0, text("t", 1, "while away"))
		c := w.connect(1, "sub", Options{Expiry: Never})
		c.set(0, true)
		c.Start()
		c.live("a", 1)
		w.want("behind the backlog", c.news(), []string{})
		c.set(-1, true)
		w.want("after the backlog", c.news(), []string{"1=while away", "a"})

		c.set(0, true)
		at, _ := w.store(0, text("t", 1, "will"))
		c.Expect(at)
		c.live("b", 1)
		w.store(0, text("t", 1, "later"))
		c.set(-1, true)
		w.want("between two of the queue", c.news(), []string{"2=will", "b", "3=later"})

		at, _ = w.store(0, value("not queued", "x"))
		c.Expect(at)
		c.live("c", 1)
		w.want("behind one that the queue lacks", c.news(), []string{"c"})

		c.set(0, true)
		at, _ = w.store(0, text("t", 1, "stuck"))
		c.Expect(at)
		c.live("d", heldBytes/2)
		c.live("e", heldBytes/2)
		w.want("beyond the limit", c.news(), []string{"d"})
	})
}

func (w *world) republished() (all []string) {
	time.Sleep(4 * republishTick)
	w.change(func() { all, w.again = w.again, nil })
	return all
}

func TestValuesAreRepublished(t *testing.T) {
	inWorld(t, func(w *world) {
		w.store(1, value("a", "1"))
		w.want("without a failure", w.republished(), []string{})

		w.change(func() { w.fate = func(*mqttstate.Command) fate { return unanswered } })
		w.store(1, value("a", "2"))
		w.change(func() { w.fate = nil })
		w.nodes[1].Republish(wire.ClientID{ID: "pub"}, 1, "a")
		w.want("after a failure", w.republished(), []string{"1", "2"})

		w.store(2, value("a", "3"))
		w.dead.Store(true)
		w.want("after the node has ended", w.republished(), []string{"3"})
		w.want("later", w.republished(), []string{})
	})
}

func TestCorrectionWaitsForPersistentPublisher(t *testing.T) {
	for _, returns := range []bool{true, false} {
		inWorld(t, func(w *world) {
			w.subscriber("pub").Close(false, Never)
			w.store(1, value("a", "1"))
			w.dead.Store(true)
			time.Sleep(cleanWait)
			w.want("while it may return", w.republished(), []string{})
			if w.online.Store(returns); !returns {
				time.Sleep(sessionWait)
			}
			w.want("afterwards", w.republished(), []string{"1"})
		})
	}
}

func TestCorrectionWaitsForLiveNode(t *testing.T) {
	inWorld(t, func(w *world) {
		w.store(1, value("a", "1"))
		w.online.Store(true)
		w.stuck.Store(true)
		loaded, err := mqttstate.Load(&w.rows) // as the next writer of a database does
		if err != nil {
			t.Fatal(err)
		}
		w.mqttState.Store(loaded)
		time.Sleep(cleanWait)
		w.want("while earlier messages are on their way", w.republished(), []string{})
		w.stuck.Store(false)
		w.want("afterwards", w.republished(), []string{"1"})
	})
}

func TestRestore(t *testing.T) {
	inWorld(t, func(w *world) {
		pay := func(c *client) (repeat bool) {
			done := make(chan bool)
			q := Publication{Message: text("t", 2, "pay"), Session: c.Session, PacketID: 1}
			w.nodes[1].Publish(&c.Publisher, q, func(r Published, _ *wire.Error) { done <- r.Repeat })
			return <-done
		}
		till := w.subscriber("pub")
		pay(till)
		lamp := w.connect(1, "lamp", Options{Will: &Will{Message: text("status", 1, "offline")}})
		lamp.Start()
		time.Sleep(time.Second)
		w.change(func() { w.restored = time.Now() })
		time.Sleep(2 * newsWait)
		w.want("connections", []any{till.news(), lamp.news()}, "[[lost] [lost]]")
		for _, want := range []bool{false, true} {
			till.Close(false, Never)
			till = w.subscriber("pub")
			w.want("counts as a repeat", pay(till), want)
		}
		time.Sleep(2 * newsWait)
		w.want("a later connection", till.news(), []string{})
	})
}
