package keep

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/node/internal/history/ledger"
	"imroute/node/internal/history/ledger/ledgertest"
	"imroute/node/internal/routing/message"
)

// batches is a store that notes the size of each batch.
type batches struct {
	ready
	ledger *ledger.Ledger
	sizes  []int
}

func (b *batches) Append(ops []history.Op, done func([]history.Answer, error)) {
	size := len(ops)
	if ops[size-1].Kind == history.FactsOp(&ledger.Facts{}).Kind {
		size--
	}
	b.sizes = append(b.sizes, size)
	done(make([]history.Answer, len(ops)), nil)
}

func (b *batches) ReadLedger(_ context.Context, read func(*ledger.Ledger, ledger.Rows) error) error {
	return read(b.ledger, nil)
}

func TestWideMessagesMakeSmallBatches(t *testing.T) {
	opOf := func(id string, c ledger.Command) ledger.Op {
		c.Epoch = 1
		return ledger.Op{Client: wire.ClientID{ID: id}, Command: c.Encode()}
	}
	encoded := func(topic string) []byte { return (&message.Message{Topic: topic, QoS: 1}).Append(nil) }
	in := &ledger.Input{Take: func(string, int) bool { return true }}
	for i := range ledger.BatchEntries / 128 {
		open := &ledger.Open{Owner: ledger.Owner{Node: 1}, Expiry: 1, Will: &ledger.Will{Message: encoded("wide")}}
		subscribe := &ledger.Subscribe{Subscription: ledger.Subscription{Filter: "wide/#", QoS: 1}}
		in.Ops = append(in.Ops, opOf(fmt.Sprint(i), ledger.Command{Open: open}), opOf(fmt.Sprint(i), ledger.Command{Subscribe: subscribe}))
	}
	l, rows := ledger.New(), &ledgertest.Memory{}
	if err := l.Apply(rows, in, rows.Commit); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		op   history.Op
		want string
	}{
		"publish":       {history.CommandOf(opOf("x", ledger.Command{Publish: &ledger.Publish{Message: encoded("wide")}})), "[128 128 44]"},
		"will":          {history.CommandOf(opOf("1", ledger.Command{Close: &ledger.Close{Unseen: true}})), "[128 128 44]"},
		"group":         {history.Op{Kind: history.Send, To: history.AddressOf(wire.ToGroup, "wide")}, "[128 128 44]"},
		"another topic": {history.CommandOf(opOf("x", ledger.Command{Publish: &ledger.Publish{Message: encoded("narrow")}})), "[300]"},
	} {
		k := Keeper{cfg: withTable()}
		k.writer.init(&k)
		s := &batches{ledger: l}
		k.home = openHome{storage: s}
		k.writer.append(slices.Repeat([]written{{c.op, func(history.Answer, error) {}, t.Context()}}, 300))
		if got := fmt.Sprint(s.sizes); got != c.want {
			t.Errorf("%s: batches of %s ops, want %s", name, got, c.want)
		}
	}
}
