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

// policySample has the fields with which the MQTT state follows the policy.
const policySample = sample("../../../../testdata/formats/5/ledger-policy")

var (
	teamDecisions = &mqttstate.Decisions{Private: []mqttstate.Membership{{Tenant: "t", Group: "team", User: "pub"}}, Barred: [][]byte{[]byte("nobody")}}
	declineTeam   = mqttstate.Command{Ack: &mqttstate.Ack{Declined: []mqttstate.Declined{{Place: 1, Group: "team"}}}}
)

func inTeam(t *testing.T, s testStore, ops ...store.Op) {
	t.Helper()
	for i, a := range appendOps(t, s, append(ops, store.DecisionsOp(teamDecisions))...) {
		if a.Code != wire.OK && a.Code != wire.Joined && a.Code != wire.Left {
			t.Fatalf("op %d is answered %+v", i, a)
		}
	}
}

func teamOp(kind store.Kind, user string) store.Op {
	return store.Op{Kind: kind, Tenant: "t", From: user, To: to("#team")}
}

// tellPolicyStory leaves the rows of policySample. Ann declines a job, which passes eve and goes to bob.
func tellPolicyStory(t *testing.T, s testStore) {
	t.Helper()
	appendOps(t, s, store.Op{Kind: store.Upgrade})
	inTeam(t, s, teamOp(store.Join, "pub"), teamOp(store.Join, "ann"), teamOp(store.Join, "bob"), teamOp(store.Join, "eve"))
	inTeam(t, s, teamOp(store.Leave, "eve"), openOp("pub", nil), openOp("eve", nil), openOp("ann", nil), openOp("bob", nil))
	inTeam(t, s, subscribeOp("eve", "g", "team"), subscribeOp("ann", "g", "team"), subscribeOp("bob", "g", "team"))
	inTeam(t, s, publishOp("team", "job", true, 0))
	inTeam(t, s, command("ann", declineTeam))
	will := &mqttstate.Will{Message: encoded("status", "unpaid", true)}
	resume := mqttstate.Command{Epoch: 2, Open: &mqttstate.Open{Owner: mqttstate.Owner{Node: 1, Incarnation: 1}, Expiry: mqttstate.Never, Will: will}}
	whileFull := store.CommandOf(mqttstate.Op{Client: wire.ClientID{Tenant: "t", ID: "ann"}, Command: resume.Encode()})
	whileFull.Seq = store.StoreFull
	inTeam(t, s, whileFull)
}

func TestFrozenMQTTStatePolicy(t *testing.T) {
	if *freezeMQTTState {
		policySample.freeze(t, tellPolicyStory)
		for name, content := range map[string][]byte{"command": declineTeam.Encode(), "facts": teamDecisions.Encode()} {
			if err := os.WriteFile(filepath.Join(string(policySample), name), content, 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	policySample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		// It is eve's turn, but she is no member.
		inTeam(t, s, command("ann", mqttstate.Command{Discard: &mqttstate.Discard{}}), publishOp("team", "next", false, 0))
		const want = " after 0: team=job team=next; retained team=job;"
		if got := showMQTTState(t, s); !strings.Contains(got, want) {
			t.Errorf("the sample has\n%s, want\n%s", got, want)
		}
	})
}
