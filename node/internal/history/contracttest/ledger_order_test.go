package contracttest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/history"
	"imroute/node/internal/history/ledger"
)

// orderSample has the ledger's fences, and a will that was put aside.
const orderSample = sample("../../../../testdata/formats/5/ledger-order")

func publishFrom(c ledger.Connection) ledger.Command {
	c.Owner, c.Cluster, c.First, c.Halts = ledger.Owner{Node: 1, Incarnation: 1}, 3, true, true
	return ledger.Command{Publish: &ledger.Publish{Message: encoded("state", "on", true), From: &c}}
}

func commandAs(id string, c ledger.Command) history.Op {
	return history.CommandOf(ledger.Op{Client: wire.ClientID{Tenant: "t", ID: id}, Command: c.Encode()})
}

func revised(t *testing.T, s testStore, op history.Op) history.Answer {
	t.Helper()
	return appendOps(t, s, op, history.FactsOp(&ledger.Facts{}))[0]
}

func tellOrderStory(t *testing.T, s testStore) {
	t.Helper()
	refused := commandAs("pub", publishFrom(ledger.Connection{Epoch: 2}))
	refused.Seq = history.NoRoom
	open := &ledger.Open{Owner: ledger.Owner{Node: 1, Incarnation: 1}, Expiry: ledger.Never}
	appendOps(t, s, history.Op{Kind: history.Upgrade})
	for _, op := range []history.Op{
		refused,
		openOp("lock", &ledger.Will{Message: encoded("status", "offline", true), Delay: 1 << 30}),
		command("lock", ledger.Command{Close: &ledger.Close{SendWill: true, Expiry: ledger.Never}}),
		commandAs("lock", ledger.Command{Epoch: 2, Open: open}),
	} {
		revised(t, s, op)
	}
}

func TestFrozenLedgerOrder(t *testing.T) {
	if *freezeLedger {
		orderSample.freeze(t, tellOrderStory)
		c := publishFrom(ledger.Connection{Epoch: 2})
		c.Close = &ledger.Close{Refused: true}
		if err := os.WriteFile(filepath.Join(string(orderSample), "command"), c.Encode(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	orderSample.inEachStore(t, func(t *testing.T, s withLedger) {
		for i, want := range []wire.Code{wire.NotOwner, wire.NotOwner, wire.OK} {
			if a := revised(t, s, commandAs("pub", publishFrom(ledger.Connection{Epoch: wire.Epoch(i + 1)}))); a.Code != want {
				t.Errorf("a publish of epoch %d is answered %v, want %v", i+1, a.Code, want)
			}
		}
		revised(t, s, commandAs("lock", ledger.Command{Epoch: 2, Close: &ledger.Close{Refused: true}}))
		err := s.ReadLedger(t.Context(), func(l *ledger.Ledger, _ ledger.Rows) error {
			wills, _, err := l.Outbox(2)
			if len(wills) != 1 || !strings.HasSuffix(string(wills[0].Message), "offline") {
				t.Errorf("the session has ended with the wills %v", wills)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}
