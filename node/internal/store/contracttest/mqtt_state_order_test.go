package contracttest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// orderSample has the MQTT state's fences, and a will that was put aside.
const orderSample = sample("../../../../testdata/formats/5/ledger-order")

func publishFrom(c mqttstate.Connection) mqttstate.Command {
	c.Owner, c.Cluster, c.First, c.Halts = mqttstate.Owner{Node: 1, Incarnation: 1}, 3, true, true
	return mqttstate.Command{Publish: &mqttstate.Publish{Message: encoded("state", "on", true), From: &c}}
}

func commandAs(id string, c mqttstate.Command) store.Op {
	return store.CommandOf(mqttstate.Op{Client: wire.ClientID{Tenant: "t", ID: id}, Command: c.Encode()})
}

func revised(t *testing.T, s testStore, op store.Op) store.Answer {
	t.Helper()
	return appendOps(t, s, op, store.DecisionsOp(&mqttstate.Decisions{}))[0]
}

func tellOrderStory(t *testing.T, s testStore) {
	t.Helper()
	refused := commandAs("pub", publishFrom(mqttstate.Connection{Epoch: 2}))
	refused.Seq = store.StoreFull
	open := &mqttstate.Open{Owner: mqttstate.Owner{Node: 1, Incarnation: 1}, Expiry: mqttstate.Never}
	appendOps(t, s, store.Op{Kind: store.Upgrade})
	for _, op := range []store.Op{
		refused,
		openOp("lock", &mqttstate.Will{Message: encoded("status", "offline", true), Delay: 1 << 30}),
		command("lock", mqttstate.Command{Close: &mqttstate.Close{SendWill: true, Expiry: mqttstate.Never}}),
		commandAs("lock", mqttstate.Command{Epoch: 2, Open: open}),
	} {
		revised(t, s, op)
	}
}

func TestFrozenMQTTStateOrder(t *testing.T) {
	if *freezeMQTTState {
		orderSample.freeze(t, tellOrderStory)
		c := publishFrom(mqttstate.Connection{Epoch: 2})
		c.Close = &mqttstate.Close{Refused: true}
		if err := os.WriteFile(filepath.Join(string(orderSample), "command"), c.Encode(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	orderSample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		for i, want := range []wire.Code{wire.NotOwner, wire.NotOwner, wire.OK} {
			if a := revised(t, s, commandAs("pub", publishFrom(mqttstate.Connection{Epoch: wire.Epoch(i + 1)}))); a.Code != want {
				t.Errorf("a publish of epoch %d is answered %v, want %v", i+1, a.Code, want)
			}
		}
		revised(t, s, commandAs("lock", mqttstate.Command{Epoch: 2, Close: &mqttstate.Close{Refused: true}}))
		err := s.ReadMQTTState(t.Context(), func(l *mqttstate.State, _ mqttstate.Rows) error {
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
