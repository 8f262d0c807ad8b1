package api

import (
	"context"
	"encoding/base64"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/store"
)

// savedState describes the state of an id. It returns nil if there is none.
func (s *Service) savedState(ctx context.Context, id wire.ClientID) *admin.SavedState {
	if id.Tenant != "" { // the ids of Go programs have none
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second) // the route matters more
	defer cancel()
	switch size, err := store.IDStateSize(s.asking(ctx), id); {
	case err != nil:
		return &admin.SavedState{Error: err.Error()}
	case size == 0:
		return nil
	default:
		return &admin.SavedState{Bytes: uint32(size)}
	}
}

// states emits the state of each of the user's ids.
func (e *export) states() error {
	return store.EachIDState(e.ask, e.user, func(id string, value []byte) error {
		return e.emit(admin.ExportLine{Type: admin.ExportTypeState, Client: id, StateB64: new(base64.StdEncoding.EncodeToString(value))})
	})
}
