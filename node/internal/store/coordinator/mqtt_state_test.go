package coordinator

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/store/mqttstate/mqttstatetest"
)

// batches is a store that records the size of each batch.
type batches struct {
	ready
	mqttState *mqttstate.State
	sizes     []int
}

func (b *batches) Append(ops []store.Op, done func([]store.Answer, error)) {
	size := len(ops)
	if ops[size-1].Kind == store.DecisionsOp(&mqttstate.Decisions{}).Kind {
		size--
	}
	b.sizes = append(b.sizes, size)
	done(make([]store.Answer, len(ops)), nil)
}

func (b *batches) ReadMQTTState(_ context.Context, read func(*mqttstate.State, mqttstate.Rows) error) error {
	return read(b.mqttState, nil)
}

func TestWideMessagesMakeSmallBatches(t *testing.T) {
	opOf := func(id string, c mqttstate.Command) mqttstate.Op {
		c.Epoch = 1
		return mqttstate.Op{Client: wire.ClientID{ID: id}, Command: c.Encode()}
	}
	encoded := func(topic string) []byte { return (&mqttmsg.Message{Topic: topic, QoS: 1}).Append(nil) }
	in := &mqttstate.Input{Take: func(string, int) bool { return true }}
	for i := range mqttstate.BatchEntries / 128 {
		open := &mqttstate.Open{Owner: mqttstate.Owner{Node: 1}, Expiry: 1, Will: &mqttstate.Will{Message: encoded("wide")}}
		subscribe := &mqttstate.Subscribe{Subscription: mqttstate.Subscription{Filter: "wide/#", QoS: 1}}
		in.Ops = append(in.Ops, opOf(fmt.Sprint(i), mqttstate.Command{Open: open}), opOf(fmt.Sprint(i), mqttstate.Command{Subscribe: subscribe}))
	}
	l, rows := mqttstate.New(), &mqttstatetest.Memory{}
	if err := l.Apply(rows, in, rows.Commit); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		op   store.Op
		want string
	}{
		"publish":       {store.CommandOf(opOf("x", mqttstate.Command{Publish: &mqttstate.Publish{Message: encoded("wide")}})), "[128 128 44]"},
		"will":          {store.CommandOf(opOf("1", mqttstate.Command{Close: &mqttstate.Close{Unseen: true}})), "[128 128 44]"},
		"group":         {store.Op{Kind: store.Send, To: store.AddressOf(wire.ToGroup, "wide")}, "[128 128 44]"},
		"another topic": {store.CommandOf(opOf("x", mqttstate.Command{Publish: &mqttstate.Publish{Message: encoded("narrow")}})), "[300]"},
	} {
		k := Coordinator{cfg: withTable()}
		k.writer.init(&k)
		s := &batches{mqttState: l}
		k.driver = openDriver{storage: s}
		k.writer.append(slices.Repeat([]written{{c.op, func(store.Answer, error) {}, t.Context()}}, 300))
		if got := fmt.Sprint(s.sizes); got != c.want {
			t.Errorf("%s: batches of %s ops, want %s", name, got, c.want)
		}
	}
}
