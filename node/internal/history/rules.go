package history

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
