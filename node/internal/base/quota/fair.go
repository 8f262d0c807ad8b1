package quota

import (
	"context"
	"fmt"
)

// This file divides limits that tenants or clients share, so that nobody uses up what others need.
//
// There is one rule. Anybody may take room until a limit is reached. Behind the limit lies a reserve
// of half its size, for those who hold little: less than a quarter of what is still free of it. So a
// single claimant can use the whole limit, and it takes dozens of greedy ones to empty the reserve of
// a large limit. Operators have an eighth of the limit that nobody else can take.
//
// The MQTT state applies Fits to its log, so another result needs a new format of the store. The routing
// table cannot import this package: raftfsm/room.go has the same rule.

// Limit is how much one claimant may have of something that all share.
type Limit int

// Ceiling is the limit with its reserve.
func (l Limit) Ceiling() int { return int(l + l/2) }

// Fits reports whether a claimant that has own of all that is used may take more.
func (l Limit) Fits(used, own, more int) bool {
	return used+more <= int(l) || l.inReserve(used, own, more)
}

func (l Limit) inReserve(used, own, more int) bool {
	free := l.Ceiling() - used
	return more <= free && 4*own < free && own+more <= int(l)
}

// Admits is Fits for a claimant that may be the operator.
func (l Limit) Admits(h Claimant, used, own, more int) bool {
	return l.Fits(used, own, more) || l.spares(h, own, more)
}

func (l Limit) spares(h Claimant, own, more int) bool { return h.Operator && own+more <= int(l/8) }

// Near reports whether so much is used that operators should be warned.
func (l Limit) Near(used int) bool { return l > 0 && used >= l.NearFrom() }

// NearFrom returns the least use that is Near.
func (l Limit) NearFrom() int { return int(l - l/5) }

// Warning is the hint for a limit that is Near.
func (l Limit) Warning(what string, used int, remedy string) string {
	state := "nearly reached"
	if used >= int(l) {
		state = "reached"
	}
	return fmt.Sprintf("a limit is %s: %d of %d %s; %s", state, used, l, what, remedy)
}

// Claimant is the caller that uses a share of a limit. The zero value stands for all callers that are not told apart.
type Claimant struct {
	Operator bool   `cbor:"1,keyasint,omitempty"`
	Tenant   string `cbor:"2,keyasint,omitempty"`
	Key      string `cbor:"3,keyasint,omitempty"` // the id of an API key for all tenants
}

type claimantKey struct{}

// With returns a context for the calls that a claimant causes.
func With(ctx context.Context, h Claimant) context.Context {
	return context.WithValue(ctx, claimantKey{}, h)
}

// Of returns the claimant that With has named, or the zero one.
func Of(ctx context.Context) Claimant {
	h, _ := ctx.Value(claimantKey{}).(Claimant)
	return h
}
