package mqttstate_test

import (
	"strings"
	"testing"
	"time"

	. "imroute/node/internal/store/mqttstate"

	"imroute/mesh/wire"
)

// from returns the op by which a connection of the client pub retains a value.
func (r *rig) from(c Connection, topic, payload string) Op {
	p := publishOf(retain(topic, payload))
	c.Owner, c.First = node1, true
	p.From = &c
	return r.op("pub", Command{Publish: p})
}

func codes(answers []Answer) (all []wire.Code) {
	for _, a := range answers {
		all = append(all, a.Code)
	}
	return all
}

func TestFormerConnectionIsFenced(t *testing.T) {
	r := newRig(t)
	r.batch([]Op{r.from(Connection{Epoch: 7}, "valve", "closed")})
	late := r.batch([]Op{r.from(Connection{Epoch: 6}, "valve", "open"), r.from(Connection{Epoch: 6}, "other", "x")})
	r.want("late publishes", codes(late), []wire.Code{wire.NotOwner, wire.NotOwner})
	r.want("retained", r.retained("#"), "closed")

	r.batch([]Op{r.from(Connection{Epoch: 1, Cluster: 2}, "valve", "restored elsewhere")})
	r.want("epochs of another cluster", r.retained("#"), "restored elsewhere")

	r.epoch = 10
	r.open("pub", Open{Cluster: 2, Will: willOf("offline", 0)})
	r.do("pub", Command{Close: &Close{SendWill: true}})
	delete(r.epochs, "pub")
	r.batch([]Op{r.from(Connection{Epoch: 10, Cluster: 2}, "status", "online")})
	r.want("after a later connection's will", r.retained("status"), "offline")

	r.publish(retain("valve", ""), retain("status", ""))
	r.wantEmpty()
}

func TestLateOpenLeavesNoWill(t *testing.T) {
	r := newRig(t)
	open := r.openOp("pub", Open{Will: willOf("offline", 0)})
	closed := r.op("pub", Command{Close: &Close{Unseen: true}})
	delete(r.epochs, "pub")
	online := r.from(Connection{Epoch: 2}, "status", "online")
	for _, ops := range [][]Op{{open, online, closed}, {open, closed}} {
		r.batch(ops)
		r.want("retained", r.retained("status"), "online")
	}
	r.want("wills", r.wills(), "offline")
}

// The node has not heard the answer to its Open, and the writer closes the connection because the node's lease has ended.
func TestRepeatedOpenSendsNoSecondWill(t *testing.T) {
	for _, c := range []struct {
		expiry  uint32
		reopens bool
		wills   string
	}{{0, false, "offline"}, {Never, false, "offline"}, {0, true, "offline offline"}} {
		r := newRig(t)
		r.reopens = c.reopens
		open := r.openOp("pub", Open{Expiry: c.expiry, Will: willOf("offline", 0)})
		closed := r.op("pub", Command{Close: &Close{Unseen: true}})
		for _, a := range r.batch([]Op{open, open, closed}) {
			r.want("before the session has ended", a.Code, wire.OK)
		}
		r.want("refused afterwards", r.batch([]Op{open, closed})[0].Code == wire.NotOwner, !c.reopens)
		r.want("wills", r.wills(), c.wills)
		r.want("the next connection", r.open("pub", Open{Will: willOf("again", 0)}).Code, wire.OK)
	}
}

// A clean start that an outage has put off comes after the connection's first messages.
func TestOpenWithoutAWillMayFollowItsMessages(t *testing.T) {
	r := newRig(t)
	open := r.openOp("pub", Open{CleanStart: true})
	online := Connection{Epoch: r.epochs["pub"]}
	delete(r.epochs, "pub")
	for _, a := range r.batch([]Op{r.from(online, "status", "online"), open}) {
		r.want("code", a.Code, wire.OK)
	}
}

func TestNothingOvertakesARefusal(t *testing.T) {
	r := newRig(t)
	r.quota = 1000
	large := strings.Repeat("x", 2000)
	pair := func(c Connection) []wire.Code {
		return codes(r.batch([]Op{r.from(c, "config", large), r.from(c, "config", "second")}))
	}
	r.want("a client that repeats", pair(Connection{Epoch: 1, Halts: true}), []wire.Code{wire.Full, wire.NotOwner})
	r.want("retained", r.retained("#"), "")
	r.want("a client that is told", pair(Connection{Epoch: 2}), []wire.Code{wire.Full, wire.OK})
}

func TestRepeatedOpDoesNotPassForTheLatest(t *testing.T) {
	r := newRig(t)
	op := r.from(Connection{Epoch: 1}, "state", "first")
	op.Stream, op.ID = 1, 1
	r.want("while it is the value", codes(r.batch([]Op{op, op})), []wire.Code{wire.OK, wire.OK})
	other := retain("state", "second")
	other.From = "other"
	r.do("other", Command{Publish: publishOf(other)})
	r.want("once it is replaced", codes(r.batch([]Op{op})), []wire.Code{wire.Unknown})
}

func TestRefusedConnectionKeepsTheDelayedWill(t *testing.T) {
	for _, refused := range []bool{true, false} {
		r := newRig(t)
		r.open("lock", Open{Expiry: Never, Will: willOf("offline", 10)})
		r.do("lock", Command{Close: &Close{SendWill: true, Expiry: Never}})
		r.pass(6 * time.Second)
		r.open("lock", Open{Expiry: Never, Will: willOf("new", 10)})
		r.do("lock", Command{Close: &Close{Refused: refused, Expiry: Never}})
		r.pass(3 * time.Second)
		r.want("before the delay is over", r.wills(), "")
		r.pass(time.Second)
		r.want("after it", r.wills(), map[bool]string{true: "offline"}[refused])
		r.discard("lock")
		r.publish(retain("status", ""))
		r.wantEmpty()
	}
}

// republished shows what must be published again for a node that has ended.
func (r *rig) republished(l *State, o Owner) string {
	republishes, unknown, err := l.RepublishesOf(o)
	republishes = must(republishes, err)
	more, _, err := RepublishesIn(&r.rows, unknown, nil)
	var shown []string
	for _, run := range must(l.ToRepublish(&r.rows, append(republishes, must(more, err)...))) {
		for _, e := range run {
			m := must(e.Decode())
			shown = append(shown, m.Topic+"="+string(m.Payload))
		}
	}
	return strings.Join(shown, " ")
}

func TestRepublishes(t *testing.T) {
	r := newRig(t)
	c := Connection{Epoch: 1}
	r.batch([]Op{r.from(c, "old", "0")})
	r.pass(2 * RepublishSpan)
	r.batch([]Op{r.from(c, "a", "1"), r.from(c, "a", "2"), r.from(c, "b", "3"), r.from(c, "b", ""), r.from(c, "c", "4")})
	other := retain("c", "5")
	other.From = "other"
	r.do("other", Command{Publish: publishOf(other)})
	r.want("from memory", r.republished(r.l, node1), "a=1 a=2 b=3 b=")
	r.want("from the rows", r.republished(must(Load(&r.rows)), Owner{}), "a=2 c=5")
	r.want("nodes", len(must(r.l.Retainers(r.now))), 1)
	r.want("nodes, much later", len(must(r.l.Retainers(r.now.Add(time.Hour)))), 0)

	r.do("pub", Command{Discard: &Discard{}})
	r.want("of a deleted user", r.republished(r.l, node1), "")
}
