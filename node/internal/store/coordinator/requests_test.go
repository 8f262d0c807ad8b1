package coordinator

import (
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
)

func TestEachStoredFrameHasAHandler(t *testing.T) {
	for frame := range wire.Type(255) {
		if handled := queries[frame] != nil; handled != frame.QueriesStore() {
			t.Errorf("%s: is a query: %t, has a handler: %t", frame, frame.QueriesStore(), handled)
		}
		if frame == wire.TypeStatus { // package handler makes a query or a Cancel of it
			continue
		}
		if _, isOp := store.KindOfFrame(frame); frame.ChangesStore() && !isOp {
			t.Errorf("%s changes the store, and no kind of op names it", frame)
		}
	}
}
