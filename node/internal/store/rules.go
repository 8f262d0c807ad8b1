package store

import (
	"strings"
	"time"

	"imroute/mesh/wire"
)

// Rules limit how long messages are kept. Zero means no limit. The rule of a group counts in place
// of the tenant's, and that one in place of the rule for everything.
type Rules struct {
	Age   time.Duration `cbor:"1,keyasint,omitempty"`
	Count uint64        `cbor:"2,keyasint,omitempty"` // messages of each conversation
	Bytes uint64        `cbor:"3,keyasint,omitempty"` // payloads of each conversation
}

// Scope names what a Rule is for: a group, a tenant, or everything.
func (o *Op) Scope() string {
	if o.To.Name == "" {
		return o.Tenant
	}
	return o.Tenant + ":" + o.To.Name
}

// RuleOf returns the Change that sets a rule for a scope.
func RuleOf(scope string, rules []byte) (c Change) {
	tenant, group, ok := strings.Cut(scope, ":")
	if c.Kind, c.Tenant, c.Payload = Rule, tenant, rules; ok {
		c.To = Address{wire.ToGroup, group}
	}
	return c
}

// RuleFor returns the rule that counts for a conversation. rules are by scope.
func RuleFor[R any](rules map[string]R, o *Op) R {
	if r, ok := rules[o.Scope()]; ok && o.To.Kind == wire.ToGroup {
		return r
	}
	if r, ok := rules[o.Tenant]; ok {
		return r
	}
	return rules[""]
}

// Limit is a rule with its age as a change.
type Limit struct {
	Rules
	Old At // what came up to here is too old; 0: no such change is left
}

// Limits has the Limit of each scope.
type Limits map[string]Limit

// boundsSize reports whether a new message can make an earlier one outdated.
func (r Rules) boundsSize() bool { return r.Count > 0 || r.Bytes > 0 }

// Expiry returns the op that deletes what is too old for every rule, if there is any.
func (limits Limits) Expiry() []Op {
	if old := limits.expired(); old != 0 {
		return []Op{Expiry{UpTo: old}.Op()}
	}
	return nil
}

func (limits Limits) expired() At {
	old := limits[""].Old
	for _, l := range limits {
		old = min(old, l.Old)
	}
	return old
}

// Cut returns the newest message of a conversation that l no longer keeps, or 0. It goes by the oldest message
// that is left, the last number, and the store's Timeline. If these do not tell, the store must read the messages.
func (l Limit) Cut(oldest Top, last Seq, timeline Timeline) (cut Seq, known bool) {
	switch {
	case oldest.At <= l.Old || l.Bytes > 0:
		return 0, false
	case l.Count == 0 || uint64(last-oldest.Seq) < l.Count:
		return 0, true
	case oldest.Seq > timeline.Seq && wire.Epoch(oldest.Seq).Generation() == wire.Epoch(last).Generation(): // no gaps
		return last - Seq(l.Count), true
	}
	return 0, false
}
