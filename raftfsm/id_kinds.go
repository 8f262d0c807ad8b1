package raftfsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"imroute/mesh/wire"
)

// A program declares that the ids with a prefix are its own. The table records each such kind of ids until an operator
// removes it, so the ids stay the program's while none of its instances runs.
//
// Nodes below ProgramFeatureLevel cannot read that record. Until then a kind is a few names in Settings.Protections,
// such as "kind:room-*" and "kind-public:room-*", of which those nodes understand the first and keep the others. The
// entry that raises the level moves the names into the record. Readers get the same IDKinds at both levels.

// Limits of the record, which is a part of a snapshot's header.
const (
	MaxIDKinds      = 1000
	MaxIDKindPrefix = 64 // bytes
)

// Audience says who may send to the ids of a kind. Servers, back ends and the clients that name an id always may.
type Audience uint8

const (
	// Undeclared is what a program says that may know nothing of audiences. It means Public below
	// ProgramFeatureLevel, so that the program can be changed before the level is raised, and Private from then on.
	Undeclared Audience = 0
	Private    Audience = 1 // nobody else
	Public     Audience = 2 // every client of the tenant
)

// IDKind is a kind of ids.
type IDKind struct {
	Tenant   string   `cbor:"1,keyasint,omitempty"`
	Prefix   string   `cbor:"2,keyasint"`
	Audience Audience `cbor:"3,keyasint,omitempty"`
	// SelfHeld says that the program takes these ids itself. Otherwise the cluster starts them on demand.
	SelfHeld bool `cbor:"4,keyasint,omitempty"`
	// Inherited says that the kind was declared below ProgramFeatureLevel. The store may then have states of its ids that
	// it cannot list, because it kept no names for them.
	Inherited bool `cbor:"5,keyasint,omitempty"`
}

// Pattern returns the prefix and a star, as users write it.
func (k IDKind) Pattern() string { return k.Prefix + "*" }

// IsPublic reports whether every client may send to the kind's ids, in a cluster with that feature level.
func (k IDKind) IsPublic(level uint32) bool {
	return k.Audience == Public || k.Audience == Undeclared && level < ProgramFeatureLevel
}

func compareIDKinds(a, b IDKind) int {
	return cmp.Or(strings.Compare(a.Tenant, b.Tenant), strings.Compare(a.Prefix, b.Prefix))
}

// IDKinds is sorted by tenant and prefix. It never changes, so readers need no lock.
type IDKinds []IDKind

// search returns the position of a tenant's prefix, or the position at which it would be inserted.
func (all IDKinds) search(tenant, prefix string) (int, bool) {
	from, to := 0, len(all)
	for from < to { // slices.BinarySearchFunc would make the names escape to the heap
		if middle := (from + to) / 2; compareIDKinds(all[middle], IDKind{Tenant: tenant, Prefix: prefix}) < 0 {
			from = middle + 1
		} else {
			to = middle
		}
	}
	return from, from < len(all) && all[from].Tenant == tenant && all[from].Prefix == prefix
}

// Get returns the kind with exactly this prefix.
func (all IDKinds) Get(tenant, prefix string) (IDKind, bool) {
	if i, found := all.search(tenant, prefix); found {
		return all[i], true
	}
	return IDKind{}, false
}

// Of returns the kind of an id's user: the one with the longest prefix that matches. It does not allocate.
func (all IDKinds) Of(id wire.ClientID) (IDKind, bool) {
	if len(all) == 0 {
		return IDKind{}, false
	}
	// Every prefix of a name sorts before the name. So if the last kind before it is no prefix, a kind that is one
	// must also be a prefix of the part that the two share.
	for name := id.User(); name != ""; {
		i, found := all.search(id.Tenant, name)
		if found {
			return all[i], true
		}
		if i == 0 || all[i-1].Tenant != id.Tenant {
			break
		}
		before := all[i-1]
		if strings.HasPrefix(name, before.Prefix) {
			return before, true
		}
		name = sharedPrefix(name, before.Prefix)
	}
	return IDKind{}, false
}

func sharedPrefix(a, b string) string {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

// with returns a copy that has the kinds, in place of those with the same tenant and prefix.
func (all IDKinds) with(kinds []IDKind) IDKinds {
	all = slices.Clone(all)
	for _, k := range kinds {
		if i, found := all.search(k.Tenant, k.Prefix); found {
			all[i] = k
		} else {
			all = slices.Insert(all, i, k)
		}
	}
	return all
}

// IDKinds returns the recorded kinds. It takes no lock. Do not change the slice.
func (f *FSM) IDKinds() IDKinds {
	if all := f.idKinds.Load(); all != nil {
		return *all
	}
	return nil
}

func (t *Table) idKinds() IDKinds {
	if t.FeatureLevel < ProgramFeatureLevel {
		return IDKindsAmong(t.Settings.Protections)
	}
	return t.IDKinds
}

func (c *Command) checkIDKinds() error {
	if len(c.IDKinds) == 0 || len(c.IDKinds) > MaxIDKinds {
		return fmt.Errorf("%d kinds of ids: want 1 to %d", len(c.IDKinds), MaxIDKinds)
	}
	for _, k := range c.IDKinds {
		if !isIDKindPrefix(k.Prefix) || len(k.Tenant) > wire.MaxTenant || k.Audience > Public {
			return fmt.Errorf("kind %.80q: want a prefix of 1 to %d bytes of UTF-8, a tenant of at most %d, and a known audience",
				k.Pattern(), MaxIDKindPrefix, wire.MaxTenant)
		}
	}
	return nil
}

func isIDKindPrefix(s string) bool {
	return s != "" && len(s) <= MaxIDKindPrefix && utf8.ValidString(s)
}

// recordIDKinds executes KindRecordIDKinds.
func (t *Table) recordIDKinds(kinds []IDKind) Result {
	all := t.IDKinds.with(kinds)
	if len(all) > max(MaxIDKinds, len(t.IDKinds)) {
		return refuse(wire.Refused, "the cluster records at most %d kinds: remove unused ones with `imctl kind remove`", MaxIDKinds)
	}
	t.IDKinds = all
	return Result{Code: wire.OK}
}

// removeIDKinds executes KindRemoveIDKinds.
func (t *Table) removeIDKinds(kinds []IDKind) Result {
	var kept IDKinds
	for _, k := range t.IDKinds {
		if !slices.ContainsFunc(kinds, func(removed IDKind) bool { return compareIDKinds(k, removed) == 0 }) {
			kept = append(kept, k)
		}
	}
	t.IDKinds = kept
	return Result{Code: wire.OK}
}
