package contracttest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// purgeSample has a queue that refers to a deleted message.
const purgeSample = sample("../../../../testdata/formats/5/ledger-purge")

// purgePub deletes what pub has published, and returns the first command.
func purgePub(t *testing.T, s withMQTTState) (first *mqttstate.Command) {
	t.Helper()
	for q := (&mqttstate.Search{Tenant: "t", User: "pub"}); q != nil; {
		var found mqttstate.Found
		err := s.ReadMQTTState(t.Context(), func(l *mqttstate.State, rows mqttstate.Rows) (err error) {
			found, err = l.Search(rows, *q)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		c := mqttstate.Command{Purge: &found.Purge}
		inTeam(t, s, command("pub", c))
		if q = found.Next; first == nil {
			first = &c
		}
	}
	return first
}

func TestFrozenMQTTStatePurge(t *testing.T) {
	if *freezeMQTTState {
		var c *mqttstate.Command
		purgeSample.freeze(t, func(t *testing.T, s testStore) {
			appendOps(t, s, store.Op{Kind: store.Upgrade})
			inTeam(t, s, openOp("pub", nil), openOp("bob", nil), subscribeOp("bob", "", "#"), publishOp("a", "deleted", true, 0))
			c = purgePub(t, s.(withMQTTState))
			inTeam(t, s, publishOp("b", "later", true, 0), publishOp("c", "queued", false, 0))
		})
		if err := os.WriteFile(filepath.Join(string(purgeSample), "command"), c.Encode(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	purgeSample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		if got := showMQTTState(t, s); strings.Contains(got, "deleted") || !strings.Contains(got, "b=later c=queued; retained b=later;") {
			t.Errorf("the sample has %s", got)
		}
		purgePub(t, s)
		if got := showMQTTState(t, s); strings.Contains(got, "later") || strings.Contains(got, "queued") {
			t.Errorf("after another purge: %s", got)
		}
	})
}
