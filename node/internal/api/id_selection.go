package api

import (
	"context"
	"encoding/base64"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// This file has what the lists of states, jobs and schedules share.

// selectIDs takes a selection that has exactly one of its three choices.
func (s *Service) selectIDs(ctx context.Context, of admin.IDSelection) (store.IDs, error) {
	switch {
	case of.Client != "":
		return store.IDs{ID: wire.ClientID{Tenant: of.Tenant, ID: of.Client}}, nil
	case of.Prefix != nil:
		return store.IDs{ID: wire.ClientID{Tenant: of.Tenant, ID: *of.Prefix}, IsPrefix: true}, nil
	}
	kind, recorded, err := s.findKind(ctx, of.Kind)
	if err != nil {
		return store.IDs{}, err
	}
	if !recorded || of.Tenant != kind.Tenant {
		return store.IDs{}, errNoKind(of.Kind)
	}
	ids := store.IDs{ID: wire.ClientID{Tenant: kind.Tenant, ID: kind.Prefix}, IsPrefix: true}
	for _, other := range s.Table.IDKinds() {
		if other.Tenant == kind.Tenant && other.Prefix != kind.Prefix && strings.HasPrefix(other.Prefix, kind.Prefix) {
			ids.Except = append(ids.Except, other.Prefix)
		}
	}
	return ids, nil
}

// patternOf returns that of an id's kind, or "".
func (s *Service) patternOf(id wire.ClientID) string {
	if kind, found := s.Table.IDKinds().Of(id); found {
		return kind.Pattern()
	}
	return ""
}

func pagingOf(cursor string, limit int) (p store.Paging, err error) {
	if p.Most = limit; cursor == "" {
		return p, nil
	}
	if p.From, err = base64.RawURLEncoding.DecodeString(cursor); err != nil {
		return p, store.ErrForeignCursor
	}
	return p, nil
}

func cursorOf(next []byte) string { return base64.RawURLEncoding.EncodeToString(next) }

// eachPage calls do for each step of a change to a whole list. do returns where the list continues, or nil.
func eachPage(do func(store.Paging) (next []byte, _ error)) error {
	for p := (store.Paging{Most: store.StepOps}); ; {
		var err error
		if p.From, err = do(p); err != nil || p.From == nil {
			return err
		}
	}
}

// hasStore is false until something is stored. The table must be fresh.
func (s *Service) hasStore() bool {
	return s.Coordinator.InDatabase() || len(s.Table.Settings().History) > 0
}

// needProgramLevel refreshes the table, and refuses what nodes of release 0.10.0 cannot store.
func (s *Service) needProgramLevel(ctx context.Context) error {
	if err := s.fresh(ctx, "its feature level"); err != nil {
		return err
	}
	if level := s.Table.FeatureLevel(); level < raftfsm.ProgramFeatureLevel {
		return admin.Errorf(admin.StatusConflict, "this needs feature level %d, and the cluster has %d", raftfsm.ProgramFeatureLevel, level).
			WithHint("upgrade all nodes, and run `imctl cluster upgrade`")
	}
	return nil
}

// The writer begins to count a new store or kind within a store.Tick. A call waits for that, so that it seldom meets incomplete totals.
const (
	countWait = 8 * store.Tick
	countPoll = 50 * time.Millisecond
)

// awaitTotals returns the totals once they are ready, or after countWait. They may be nil then.
func (s *Service) awaitTotals(ctx context.Context, ready func(*store.Totals) bool) (*store.Totals, error) {
	for end := clock.Now() + countWait; ; {
		totals, err := store.ReadTotals(s.asking(ctx))
		if err != nil || totals != nil && ready(totals) || clock.Now() >= end || !clock.Sleep(ctx, countPoll) {
			return totals, err
		}
	}
}
