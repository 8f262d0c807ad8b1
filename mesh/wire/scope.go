package wire

import (
	"fmt"
	"slices"
	"strings"
)

// Scope is a set of permissions of an API key, one bit each. Bits are append-only.
type Scope uint32

const (
	ScopeSend     Scope = 1 << iota // send messages
	ScopePresence                   // ask who is online
	ScopeGroups                     // list and close groups, list members
	ScopeKick                       // close sessions
	ScopeAssign                     // ask where a client should connect
	ScopeAdmin                      // everything, operators' calls included
	ScopeRead                       // see the state of the cluster and its routes
	ScopeMetrics                    // read the metrics
	ScopeTokens                     // sign login tokens for clients
	// ScopeHistory: read, recall and delete stored messages; change persistent members of groups.
	ScopeHistory
	ScopeTrace // see who sends messages to whom, and what becomes of them
)

var scopeNames = [...]string{"send", "presence", "groups", "kick", "assign", "admin", "read", "metrics", "tokens", "history", "trace"}

// Has reports whether s includes want. ScopeAdmin includes everything.
func (s Scope) Has(want Scope) bool { return s&ScopeAdmin != 0 || s&want == want }

// Names lists the names of the bits in s. Unknown bits are called scope_N.
func (s Scope) Names() (names []string) {
	for i := range 32 {
		switch {
		case s&(1<<i) == 0:
		case i < len(scopeNames):
			names = append(names, scopeNames[i])
		default:
			names = append(names, fmt.Sprintf("scope_%d", i))
		}
	}
	return names
}

func (s Scope) String() string { return strings.Join(s.Names(), ",") }

// ParseScopes reads at least one name. An argument may hold several names, separated by commas.
func ParseScopes(names ...string) (s Scope, err error) {
	for _, list := range names {
		for name := range strings.SplitSeq(list, ",") {
			bit := slices.Index(scopeNames[:], strings.TrimSpace(name))
			if bit < 0 {
				return 0, fmt.Errorf("scope %q is not known: want %s", name, strings.Join(scopeNames[:], ", "))
			}
			s |= 1 << bit
		}
	}
	if s == 0 {
		return 0, fmt.Errorf("no scope is given: want %s", strings.Join(scopeNames[:], ", "))
	}
	return s, nil
}
