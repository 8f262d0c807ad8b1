package handler

import (
	"cmp"

	"imroute/mesh/wire"
	"imroute/node/hold"
	"imroute/node/internal/gateway"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// The key of a request or a job belongs to one recipient and one owner. Servers that send in their own name have one owner
// in common, and share it with the back ends. Every other sender, such as a person or a held id, has keys of its own.

func sharesKeys(s *gateway.Session) bool {
	if _, program := s.Program(); program {
		return isInstance(s.Client().ID)
	}
	return s.IsServerItself()
}

func (c *Clients) comparesKeys() bool { return c.Table.FeatureLevel() >= raftfsm.ProgramFeatureLevel }

// scopeKey replaces the key of the request m, which is that of f.
func (c *Clients) scopeKey(s *gateway.Session, m *wire.Forward, f *wire.Frame) {
	owner := s.Client().User()
	if sharesKeys(s) {
		owner = hold.StoredSender
	}
	m.ScopeKey(f.ReInstance, sharedName(s).ID, owner, digestOf(f), c.comparesKeys())
}

// digestOf returns the digest of a message that has a key. A hook may rewrite each attempt differently, so the digest is
// put into the frame before the hook runs.
func digestOf(f *wire.Frame) uint64 {
	if f.Digest != 0 {
		return f.Digest
	}
	return wire.Digest(cmp.Or(f.ReInstance, f.Instance), f.Payload, f.Data, f.Refs)
}

// hasKey reports whether a message with keep has a key. sender is the instance in the session's messages.
func hasKey(s *gateway.Session, sender uint64, f *wire.Frame) bool {
	return f.Instance != 0 && f.Instance != s.ID().Instance && f.Instance != sender
}

// storedID returns the id of a message with keep. sender is as for hasKey.
func (c *Clients) storedID(s *gateway.Session, sender uint64, f *wire.Frame) (id store.SendID) {
	byProgram := c.isProgram(s) || c.isWorkForItself(s, f)
	switch {
	case !hasKey(s, sender, f):
		if id.MessageID = (wire.MessageID{Instance: sender, Counter: f.ID}); f.Schedule != "" {
			id.MessageID = store.ScheduledID(id.MessageID)
		}
	case f.Kind == wire.ToGroup || f.Open|f.Exclusive != 0 || !c.comparesKeys():
		id = plainID(s, f)
	default:
		job, ofKind := c.jobOf(s, f)
		job.Digest = digestOf(f)
		if id = job.ID(); !ofKind && !byProgram { // only the recipient's queue can make it a job
			id.MessageID, id.Job = plainID(s, f).MessageID, nil
		}
	}
	id.Queueing.ByProgram = byProgram
	return id
}

// askedID returns the id by which the store finds the direct message with the key of f, whether or not that was a job.
func (c *Clients) askedID(s *gateway.Session, sender uint64, f *wire.Frame) store.SendID {
	if !hasKey(s, sender, f) || !c.comparesKeys() {
		return c.storedID(s, sender, f)
	}
	job, _ := c.jobOf(s, f)
	return job.ID()
}

// plainID returns the id that a message with a key has in a chat.
func plainID(s *gateway.Session, f *wire.Frame) store.SendID {
	owner := senderOf(s, f)
	if f.Exclusive != 0 { // the devices of a user compete for it
		owner.ID = owner.User()
	}
	return store.SendID{MessageID: wire.MessageID{Instance: wire.Sender(owner, f.Instance), Counter: 1}}
}

// jobOf describes a direct message with a key, and reports whether its recipient is an id of a kind.
func (c *Clients) jobOf(s *gateway.Session, f *wire.Frame) (_ store.Job, ofKind bool) {
	to := wire.ClientID{Tenant: s.Client().Tenant, ID: store.UserOf(f.To)}
	_, ofKind = c.Table.IDKinds().Of(to)
	_, program := s.Program()
	shared := sharesKeys(s)
	return store.Job{
		Tenant: to.Tenant, To: to.ID, Key: f.Instance, Plain: plainID(s, f).Instance, Digest: store.AnyContent,
		Shared: shared, KeepsPlain: !shared || !program && !ofKind,
	}, ofKind
}
