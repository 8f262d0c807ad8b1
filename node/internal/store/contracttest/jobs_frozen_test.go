package contracttest

import (
	"fmt"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// jobsSample has the indexes, and a broadcast that most sessions' rows still lack.
const jobsSample = sample("../../../../testdata/formats/7/ledger-jobs")

func reopenOp(id string) store.Op {
	open := &mqttstate.Open{Owner: mqttstate.Owner{Node: 1, Incarnation: 1}, Cluster: 2, Expiry: mqttstate.Never, QueueBytes: 1 << 20}
	return command(id, mqttstate.Command{Open: open})
}

func questionOp(n int) store.Op {
	return store.Op{Kind: store.Send, Tenant: "t", From: fmt.Sprint(n), To: to("shop"), Sender: 1, ID: uint64(n)}
}

func tellJobsStory(t *testing.T, s testStore) {
	appendOps(t, s, store.Op{Kind: store.Upgrade})
	ops := []store.Op{{Kind: store.Join, Tenant: "t", From: "shop", To: to("#team")}, openOp("pub", nil)}
	for i := range 130 {
		ops = append(ops, questionOp(i+1))
	}
	for i := range 256 {
		id := fmt.Sprint(i)
		if i == 0 {
			id = "bob"
		}
		leave := command(id, mqttstate.Command{Close: &mqttstate.Close{Expiry: mqttstate.Never}})
		ops = append(ops, openOp(id, nil), subscribeOp(id, "", "all"), leave)
	}
	appendOps(t, s, ops...)
	appendOps(t, s, store.Preference{Muted: new(true)}.Op("t", "shop", store.AddressOf(wire.ToUser, "1")))
	for range 2 {
		appendOps(t, s, store.Op{Kind: store.Index})
	}
	appendOps(t, s, publishOp("all", "first", false, 0), reopenOp("1"))
}

func TestFrozenJobs(t *testing.T) {
	if *freezeMQTTState {
		jobsSample.freeze(t, tellJobsStory)
	}
	jobsSample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		appendOps(t, s, publishOp("all", "second", false, 0), reopenOp("bob"), questionOp(131))
		if got := showMQTTState(t, s); !strings.Contains(got, "after 0: all=first all=second;") {
			t.Errorf("the session has %s", got)
		}
		ask := func(q store.Query) store.Reply { return askStore(t, s, store.QuestionOf(q)) }
		if heads := ask(store.BadgeQuery("t", "shop")).Heads; len(heads) != 2 || store.Badge(heads) != 130 {
			t.Errorf("the total is made of %v", heads)
		}
		page := ask(store.ListQuery{Tenant: "t", User: "shop", Most: 2}).Heads
		if len(page) != 2 || page[0].To.Name != "131" || page[1].To.Name != "130" {
			t.Errorf("the list begins with %v", page)
		}
		if rooms := ask(store.RoomsQuery{Tenant: "t", Limit: 5}).Rooms; fmt.Sprint(rooms) != "[{team 1}]" {
			t.Errorf("the groups are %v", rooms)
		}
	})
}
