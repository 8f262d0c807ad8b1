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

// policySample has the fields with which the ledger follows the policy.
const policySample = sample("../../../../testdata/formats/5/ledger-policy")

var (
	teamFacts   = &ledger.Facts{Private: []ledger.Seat{{Tenant: "t", Group: "team", User: "pub"}}, Barred: [][]byte{[]byte("nobody")}}
	declineTeam = ledger.Command{Ack: &ledger.Ack{Declined: []ledger.Declined{{Place: 1, Group: "team"}}}}
)

func inTeam(t *testing.T, s testStore, ops ...history.Op) {
	t.Helper()
	for i, a := range appendOps(t, s, append(ops, history.FactsOp(teamFacts))...) {
		if a.Code != wire.OK && a.Code != wire.Joined && a.Code != wire.Left {
			t.Fatalf("op %d is answered %+v", i, a)
		}
	}
}

func teamOp(kind history.Kind, user string) history.Op {
	return history.Op{Kind: kind, Tenant: "t", From: user, To: to("#team")}
}

// tellPolicyStory leaves the rows of policySample. Ann declines a job, which passes eve and goes to bob.
func tellPolicyStory(t *testing.T, s testStore) {
	t.Helper()
	appendOps(t, s, history.Op{Kind: history.Upgrade})
	inTeam(t, s, teamOp(history.Join, "pub"), teamOp(history.Join, "ann"), teamOp(history.Join, "bob"), teamOp(history.Join, "eve"))
	inTeam(t, s, teamOp(history.Leave, "eve"), openOp("pub", nil), openOp("eve", nil), openOp("ann", nil), openOp("bob", nil))
	inTeam(t, s, subscribeOp("eve", "g", "team"), subscribeOp("ann", "g", "team"), subscribeOp("bob", "g", "team"))
	inTeam(t, s, publishOp("team", "job", true, 0))
	inTeam(t, s, command("ann", declineTeam))
	will := &ledger.Will{Message: encoded("status", "unpaid", true)}
	resume := ledger.Command{Epoch: 2, Open: &ledger.Open{Owner: ledger.Owner{Node: 1, Incarnation: 1}, Expiry: ledger.Never, Will: will}}
	whileFull := history.CommandOf(ledger.Op{Client: wire.ClientID{Tenant: "t", ID: "ann"}, Command: resume.Encode()})
	whileFull.Seq = history.NoRoom
	inTeam(t, s, whileFull)
}

func TestFrozenLedgerPolicy(t *testing.T) {
	if *freezeLedger {
		policySample.freeze(t, tellPolicyStory)
		for name, content := range map[string][]byte{"command": declineTeam.Encode(), "facts": teamFacts.Encode()} {
			if err := os.WriteFile(filepath.Join(string(policySample), name), content, 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	policySample.inEachStore(t, func(t *testing.T, s withLedger) {
		// It is eve's turn, but she is no member.
		inTeam(t, s, command("ann", ledger.Command{Discard: &ledger.Discard{}}), publishOp("team", "next", false, 0))
		const want = " after 0: team=job team=next; retained team=job;"
		if got := showLedger(t, s); !strings.Contains(got, want) {
			t.Errorf("the sample has\n%s, want\n%s", got, want)
		}
	})
}
