package contracttest

import (
	"encoding/hex"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

// fencesSample has a state that was loaded after its last save, so its version is in its fence.
const fencesSample = sample("../../../../testdata/formats/11/fences")

func TestFrozenFences(t *testing.T) {
	const savedVersion = 7
	load := store.FenceStateOp(sampleID)
	load.ID = 3
	op := hex.EncodeToString(store.AppendChange(nil, &store.Change{Op: load})) + "\n"
	if *freezeMQTTState {
		fencesSample.write(t, "ops.txt", []byte(op))
		fencesSample.freeze(t, func(t *testing.T, s testStore) {
			appendOps(t, s, store.Op{Kind: store.Upgrade})
			saving := store.Saving{Version: loadState(t, s, sampleID).version, Next: savedVersion, Value: []byte("saved")}
			appendOps(t, s, saving.Op(sampleID), load)
		})
	}
	if frozen := string(fencesSample.read(t, "ops.txt")); op != frozen {
		t.Errorf("a load is %s, and was %s", op, frozen)
	}
	fencesSample.inEachStore(t, func(t *testing.T, s withMQTTState) {
		former := &stateHolder{t, s, sampleID, savedVersion}
		former.saves(wire.Superseded, "stale", nil)
		former.has("saved")
		if ids, _, err := store.ListStates(askingOf(t, s), store.IDs{IsPrefix: true}, store.Paging{Most: 9}); len(ids) != 1 || ids[0].ID != sampleID {
			t.Errorf("the ids with a state are %v (%v)", ids, err)
		}
	})
}
