package serve

import "testing"

func TestStoreLoad(t *testing.T) {
	var load storeLoad
	at := uint64(1 << 50) // a store's first position is a time
	if load.busy(0) || load.busy(at) || load.busy(at+busyChanges-1) {
		t.Fatal("a store that has just begun is busy")
	}
	at += 2 * busyChanges
	for check := range calmChecks {
		if !load.busy(at) {
			t.Fatalf("the store is calm %d checks after many changes", check)
		}
	}
	if load.busy(at) || load.busy(1) {
		t.Error("the store stays busy without changes")
	}
}
