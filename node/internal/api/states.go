package api

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"fmt"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
	"imroute/node/textfile"
)

// MaxState returns the most bytes of a state.
func (s *Service) MaxState() int { return min(s.MaxPayload, handover.MaxState) }

// States lists a page of the ids that have a state.
func (s *Service) States(ctx context.Context, of admin.IDSelection, cursor string, limit int) (page admin.States, _ error) {
	paging, err := pagingOf(cursor, limit)
	if err == nil {
		err = s.needProgramLevel(ctx)
	}
	if err != nil {
		return page, err
	}
	ids, err := s.selectIDs(ctx, of)
	if err != nil {
		return page, err
	}
	states, next, err := store.ListStates(s.asking(ctx), ids, paging)
	for _, state := range states {
		page.States = append(page.States, admin.StateSize{Client: state.ID.ID, Bytes: uint32(state.Bytes)})
	}
	if page.Next = cursorOf(next); err != nil || of.Tenant != "" || !s.hasStore() { // the ids of Go programs have no tenant
		return page, err
	}
	totals, err := s.awaitTotals(ctx, func(t *store.Totals) bool { return t.HasCensus })
	if page.Counting = totals == nil || !totals.HasCensus; !page.Counting {
		page.Unnamed = uint32(totals.Unnamed)
	}
	return page, err
}

// State returns the state of an id.
func (s *Service) State(ctx context.Context, id wire.ClientID) (admin.State, error) {
	value, version, err := store.ReadSavedState(s.asking(ctx), id)
	if err != nil {
		return admin.State{}, err
	}
	if len(value) == 0 {
		return admin.State{}, errNoState(id).WithHint("`imctl state list` shows the ids that have one")
	}
	state := s.describeState(id, value, version)
	state.Value, state.ValueB64 = textOrBase64(value)
	return state, nil
}

func errNoState(id wire.ClientID) *admin.Error {
	return admin.Errorf(admin.StatusNotFound, "the id %q has no state", id.ID)
}

func isJSON(value []byte) bool { return jsontext.Value(value).IsValid() }

func (s *Service) describeState(id wire.ClientID, value []byte, version uint64) admin.State {
	state := admin.State{Client: id.ID, Kind: s.patternOf(id), Bytes: uint32(len(value)), MaxBytes: uint32(s.MaxState()), JSON: isJSON(value)}
	if len(value) > 0 {
		state.Version = version
	}
	return state
}

// ReplaceState stores another state for an id, and returns when the id's holder has lost the id.
func (s *Service) ReplaceState(ctx context.Context, id wire.ClientID, value []byte, o admin.ReplaceStateOptions) (none admin.State, _ error) {
	if err := s.needProgramLevel(ctx); err != nil {
		return none, err
	}
	present, _, err := store.ReadSavedState(s.asking(ctx), id)
	switch {
	case err != nil:
		return none, err
	case o.Force:
	case len(present) == 0 && s.patternOf(id) == "":
		return none, errNoState(id).WithHint("it belongs to no kind either. If the id is right, add --force")
	case len(present) == 0 && len(value) > 0 && (o.IfVersion == nil || *o.IfVersion != 0):
		return none, errNoState(id).WithHint("if the id is right, create its state with --if-version 0")
	case len(value) > 0 && isJSON(present) && !isJSON(value):
		why := textfile.UnmarshalJSON(value, new(jsontext.Value))
		return none, badRequest("the present state is JSON, and the new one is not: %v", why).
			WithHint("correct it. --force is only for a program that no longer keeps JSON")
	}
	r := store.Replacement{Value: value, Next: nextVersion(ctx), Replaces: len(present)}
	if o.IfVersion != nil {
		r.IfVersion = cmp.Or(*o.IfVersion, store.NoState)
	}
	if err := s.replaceState(ctx, id, r); err != nil {
		return none, err
	}
	return s.describeState(id, value, r.Next), nil
}

// nextVersion is the same in each repeat of a call, so that the answer to a repeat is true.
func nextVersion(ctx context.Context) uint64 {
	if stamp := idempotency.Of(ctx).Stamp(); stamp.Number != 0 {
		return stamp.Key(fmt.Sprint(stamp.Number))
	}
	return wire.NewID()
}

// replaceWait bounds replaceState.
const replaceWait = 15 * time.Second

// replaceState goes on if the caller leaves. It releases the holder also if the op's outcome is unknown, and after a mismatch,
// which an earlier attempt may have caused before it could release. Otherwise the holder might answer from a state that the
// store no longer has.
func (s *Service) replaceState(ctx context.Context, id wire.ClientID, r store.Replacement) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), replaceWait)
	defer cancel()
	answer, err := s.doOnce(ctx, r.Op(id))
	outcome := "the state is stored"
	switch answer.Code {
	case wire.None, wire.OK:
	case wire.VersionMismatch:
		outcome = "the state has changed since that version"
	default:
		return cmp.Or(err, refusalOf(answer))
	}
	switch why := s.Coordinator.ReleaseRepaired(ctx, id, len(r.Value) == 0); {
	case err != nil:
		return err
	case why != nil:
		return &admin.Error{
			Code: wire.Timeout, Status: admin.StatusTimeout, Err: why,
			Text: outcome + ", but a holder may still answer from the former one: " + why.Error(), Hint: "repeat the call, or kick the id",
		}
	case answer.Code == wire.VersionMismatch:
		return &admin.Error{
			Code: wire.VersionMismatch, Status: admin.StatusVersionMismatch, Text: outcome,
			Hint: "read it again, and repeat your change on the present state",
		}
	}
	return nil
}

// mostDeletionSteps bounds the deletion of an id for which new jobs keep coming.
const mostDeletionSteps = 12

var errKeepsGettingJobs = wire.Errorf(wire.Busy, "the id keeps getting new jobs or schedules: stop their senders")

// DeleteID removes the schedules for an id, its jobs and its state.
//
// A schedule becomes a job, and a job's commit saves the state and may schedule the next one. So the call ends only when one read
// finds no work after the holder was fenced and released. The state goes last, so that no waiting job runs without it.
//
// The records of keys stay until they expire, so a request or a job that is repeated still counts once.
func (s *Service) DeleteID(ctx context.Context, id wire.ClientID) (admin.DeletedID, error) {
	out, stateIsGone := admin.DeletedID{Client: id.ID}, false
	if _, err := s.selectSchedules(ctx, admin.IDSelection{Tenant: id.Tenant, Client: id.ID}); err != nil {
		return out, err
	}
	stateCtx := ctx
	for range mostDeletionSteps {
		left, err := store.ReadRemains(s.asking(ctx), id)
		switch {
		case err != nil:
		case left.HasWork:
			stateIsGone, err = false, s.deleteWork(ctx, id, left, &out)
		case stateIsGone:
			return out, nil
		default:
			stateIsGone, err = true, s.deleteState(stateCtx, id, left)
			out.State = out.State || left.StateBytes > 0
			stateCtx = idempotency.With(ctx, nil) // the store would take a further removal for a repeat of this one
		}
		if err != nil {
			return out, unfinished(err)
		}
	}
	return out, unfinished(errKeepsGettingJobs)
}

// deleteWork first stops the holder, so that a job which is running cannot commit its successor.
func (s *Service) deleteWork(ctx context.Context, id wire.ClientID, left store.Remains, out *admin.DeletedID) error {
	if left.WasLoaded {
		if err := s.doAll(ctx, store.FenceStateOp(id)); err != nil {
			return err
		}
		if err := s.Coordinator.ReleaseRepaired(ctx, id, true); err != nil {
			return err
		}
	}
	of := admin.IDSelection{Tenant: id.Tenant, Client: id.ID}
	schedules, err := s.DiscardSchedules(ctx, of, "", "")
	if out.Schedules += schedules.Count; err != nil {
		return err
	}
	jobs, err := s.DiscardJobs(ctx, JobSelection{IDSelection: of})
	out.Jobs += jobs.Count
	return err
}

// deleteState also replaces an empty state, because its holder could still save.
func (s *Service) deleteState(ctx context.Context, id wire.ClientID, left store.Remains) error {
	if !left.WasLoaded {
		return s.Coordinator.ReleaseRepaired(ctx, id, true)
	}
	return s.replaceState(ctx, id, store.Replacement{Next: nextVersion(ctx), Replaces: left.StateBytes})
}
