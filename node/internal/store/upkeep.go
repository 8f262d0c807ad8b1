package store

import "imroute/mesh/wire"

// The ops that are no changes travel and are stored as an Op, too. Only this file knows where they
// put their values: everybody else makes them from the following types, and gets them as such.

// Upkeep is how a store carries out the ops that are no changes.
type Upkeep interface {
	SetRule(RuleSetting) error
	SetQuota(QuotaSetting) error
	Expire(Expiry) error
	SetPushed(PushMark) error
	Renew(Renewal) error
	Retire(Retirement) error
	Check() error
	Index() error
	Trim(*Op) error
	Prune(Pruning) error
	// ForgetUnnumbered deletes the messages of a Forget, unless Txn.Remembers makes it a change.
	ForgetUnnumbered(*Op) error
}

// Maintain calls the method of u for an op, if there is one.
func Maintain(u Upkeep, o *Op) error {
	if maintain := kinds[o.Kind].maintain; maintain != nil {
		return maintain(u, o)
	}
	return nil
}

// RuleSetting says how long to keep the messages of a group, of a tenant, or all messages.
type RuleSetting struct {
	Tenant string
	Group  string // empty: the whole tenant
	Rules  []byte // Rules in CBOR; empty: the rule is removed
}

// Op returns the op that sets the rule.
func (r RuleSetting) Op() Op {
	return Op{Kind: Rule, Tenant: r.Tenant, To: Address{wire.ToGroup, r.Group}, Payload: r.Rules}
}

// Scope is the key of the rule.
func (r RuleSetting) Scope() string { return new(r.Op()).Scope() }

func setRule(u Upkeep, o *Op) error { return u.SetRule(RuleSetting{o.Tenant, o.To.Name, o.Payload}) }

// QuotaSetting says how much a tenant may store. See Usage.
type QuotaSetting struct {
	Tenant string
	Bytes  int64 // 0: the quota is removed
}

// Op returns the op that sets the quota.
func (q QuotaSetting) Op() Op { return Op{Kind: Quota, Tenant: q.Tenant, Seq: Seq(q.Bytes)} }

func setQuota(u Upkeep, o *Op) error {
	return u.SetQuota(QuotaSetting{o.Tenant, int64(min(o.Seq, Unlimited))})
}

// Expiry deletes everything up to a change, in all conversations.
type Expiry struct{ UpTo At }

// Op returns the op that deletes it.
func (e Expiry) Op() Op { return Op{Kind: Expire, Seq: Seq(e.UpTo)} }

// ExpiryOf is the reverse of Expiry.Op. ok is false for other ops.
func ExpiryOf(o *Op) (e Expiry, ok bool) { return Expiry{At(o.Seq)}, o.Kind == Expire }

func expire(u Upkeep, o *Op) error {
	e, _ := ExpiryOf(o)
	return u.Expire(e)
}

// PushMark records that the webhook has heard of everything up to a change. The zero value changes
// nothing.
type PushMark struct{ UpTo At }

// Op returns the op that records it.
func (p PushMark) Op() Op { return Op{Kind: Pushed, Seq: Seq(p.UpTo)} }

func setPushed(u Upkeep, o *Op) error { return u.SetPushed(PushMark{At(o.Seq)}) }

// Renewal tells the store about the cluster that writes to it. The zero value changes nothing.
type Renewal struct {
	Recoveries uint16 // of the cluster so far; more than before make all numbers jump

	// Begins also gives the store its first Timeline. It belongs to format 3, as do the other fields.
	Begins  bool
	Cluster uint64 // its id
	Seen    At     // the last change that the writer's node has seen, or 0
}

// Op returns a Renew, or a Begin.
func (r Renewal) Op() Op {
	if !r.Begins {
		return Op{Kind: Renew, Seq: Seq(r.Recoveries)}
	}
	return Op{Kind: Begin, Seq: Seq(r.Recoveries), Sender: r.Cluster, ID: uint64(r.Seen)}
}

// RenewalOf is the reverse of Renewal.Op. ok is false for other ops.
func RenewalOf(o *Op) (r Renewal, ok bool) {
	return Renewal{uint16(o.Seq), o.Kind == Begin, o.Sender, At(o.ID)}, o.Kind == Renew || o.Kind == Begin
}

func renew(u Upkeep, o *Op) error {
	r, _ := RenewalOf(o)
	return u.Renew(r)
}

// Retirement deletes what is known of a sender, if ID is still its highest. See SenderMemory.
type Retirement struct{ Sender, ID uint64 }

// Op returns the op that deletes it.
func (r Retirement) Op() Op { return Op{Kind: Retire, Sender: r.Sender, ID: r.ID} }

func retire(u Upkeep, o *Op) error { return u.Retire(Retirement{o.Sender, o.ID}) }

// Pruning deletes the marks, joins and leaves that a user made in a group before an old leave, and the spans that
// later ones cover.
type Pruning struct{ Leave At }

// Op returns the op that deletes them.
func (p Pruning) Op() Op { return Op{Kind: Prune, Seq: Seq(p.Leave)} }

func prune(u Upkeep, o *Op) error { return u.Prune(Pruning{At(o.Seq)}) }

func check(u Upkeep, _ *Op) error { return u.Check() }

func index(u Upkeep, _ *Op) error { return u.Index() }
