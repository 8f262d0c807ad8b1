package api

import (
	"cmp"

	"imroute/mesh/wire"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/store"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
)

// A back end that names no sender shares its keys with all servers. One that does uses the keys of that sender.
// store/job_keys.go has the rule.

func sharesKeys(from string) bool {
	return cmp.Or(from, idempotency.DefaultFrom) == idempotency.DefaultFrom
}

func (s *Service) comparesKeys() bool { return s.Table.FeatureLevel() >= raftfsm.ProgramFeatureLevel }

// jobOf describes a direct message with a key.
func jobOf(e idempotency.Envelope, key uint64) store.Job {
	return store.Job{Tenant: e.Tenant, To: e.To, Key: key, Plain: e.Sender(key), Digest: store.AnyContent, Shared: sharesKeys(e.From)}
}

// IsIDOfKey reports whether a result has given this id to a message with a key.
func IsIDOfKey(given string, e idempotency.Envelope, key uint64) bool {
	id, err := wire.ParseMessageID(given)
	return err == nil && (id == wire.MessageID{Instance: e.Sender(key), Counter: 1} || id.Instance == jobOf(e, key).ID().Instance)
}

// storedID returns the id under which a message is stored, and makes it the one that the result reports as seen.
func (s *Service) storedID(one *send) store.SendID {
	var terms wire.Terms
	if one.forward.Terms != nil {
		terms = *one.forward.Terms
	}
	byProgram := sharesKeys(one.From) || s.Coordinator.IsOfKind(wire.ClientID{Tenant: one.To.Tenant, ID: one.From})
	id := store.SendID{MessageID: one.seenID, Queueing: store.Queueing{ChosenID: one.ChosenID}}
	if one.Keyed && one.Kind == wire.ToClient && !one.forward.Open && !terms.Exclusive && s.comparesKeys() {
		job := jobOf(idempotency.Envelope{Tenant: one.To.Tenant, From: one.From, To: one.To.ID}, one.ID.Instance)
		job.Digest = wire.Digest(job.Key, one.Payload, terms.Data, one.Refs)
		if id = job.ID(); !byProgram && !s.Coordinator.IsOfKind(one.To) { // only the recipient's queue can make it a job
			id.MessageID, id.Job = one.seenID, nil
		}
	}
	one.seenID, id.Queueing.ByProgram = id.MessageID, byProgram
	return id
}

// setRequestKey gives a request its key.
func (s *Service) setRequestKey(f *wire.Forward, key uint64) {
	owner := wire.ClientID{ID: f.From}.User()
	if sharesKeys(f.From) {
		owner = handover.StoredSender
	}
	f.ScopeKey(key, f.From, owner, wire.Digest(key, f.Payload, "", nil), s.comparesKeys())
}
