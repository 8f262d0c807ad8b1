package contracttest

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

func testForgetAttempts(t *testing.T, s testStore) {
	id := wire.ClientID{Tenant: "attempts", ID: "order/packer"}
	earlier, later := store.Attempts{Holder: 1, Reserved: 4}, store.Attempts{Holder: 1, Reserved: 5}
	appendOps(t, s, store.Op{Kind: store.Upgrade})
	appendOps(t, s, store.ReserveOp(id, earlier, 0, nil), store.ReserveOp(id, later, 0, nil), store.ForgetAttemptsOp(id, earlier))
	work, _ := store.ReadWork(askingOf(t, s), id)
	if work.Reserved != later.Reserved {
		t.Fatalf("a record that has changed is now %+v", work.Attempts)
	}
	appendOps(t, s, store.ForgetAttemptsOp(id, work.Attempts))
	if work, _ = store.ReadWork(askingOf(t, s), id); work.Holder != 0 || bytesOfTenant(t, s, id.Tenant) != 0 {
		t.Fatalf("%+v is left, with %d bytes", work.Attempts, bytesOfTenant(t, s, id.Tenant))
	}
}
