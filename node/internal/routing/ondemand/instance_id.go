package ondemand

import (
	"fmt"
	"strings"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// An instance announces a kind by holding an id such as kind:room-/5f3a09c1d2e4b678+public+sync. So the routing table
// lists the instances of a kind as it lists a user's devices, and every node knows what each of them has declared.

// kindUser and the kind's prefix are the user of these ids.
const kindUser = "kind:"

// The marks that follow the random part, in their order. Release 0.10.0 knows only syncMark, and expects it at the end.
const (
	privateMark  = "+private"
	publicMark   = "+public"
	selfHeldMark = "+self-held"
	syncMark     = "+sync"
)

// NewInstanceID returns an id by which a program announces a kind. With sync, stored messages open its ids.
func NewInstanceID(kind raftfsm.IDKind, sync bool) string {
	id := fmt.Sprintf("%s%s/%016x", kindUser, kind.Prefix, wire.NewID())
	switch kind.Audience {
	case raftfsm.Private:
		id += privateMark
	case raftfsm.Public:
		id += publicMark
	case raftfsm.Undeclared:
	}
	if kind.SelfHeld {
		id += selfHeldMark
	}
	if sync {
		id += syncMark
	}
	return id
}

// IsInstance reports whether an id has the form of NewInstanceID.
func IsInstance(id wire.ClientID) bool { return strings.HasPrefix(id.ID, kindUser) }

// KindOfInstance is the reverse of NewInstanceID.
func KindOfInstance(id wire.ClientID) (kind raftfsm.IDKind, ok bool) {
	prefix, ok := strings.CutPrefix(id.User(), kindUser)
	marks := id.ID[len(id.User()):]
	kind = raftfsm.IDKind{Tenant: id.Tenant, Prefix: prefix, SelfHeld: strings.Contains(marks, selfHeldMark)}
	switch {
	case strings.Contains(marks, privateMark):
		kind.Audience = raftfsm.Private
	case strings.Contains(marks, publicMark):
		kind.Audience = raftfsm.Public
	}
	return kind, ok
}

// Syncs reports whether an id is that of an instance whose ids take stored messages.
func Syncs(id wire.ClientID) bool {
	return id.Tenant == "" && IsInstance(id) && strings.HasSuffix(id.ID, syncMark)
}

// InstancesOf returns the instances that announce a kind at the moment.
func InstancesOf(table Table, kind raftfsm.IDKind) []raftfsm.Device {
	return table.Devices(wire.ClientID{Tenant: kind.Tenant, ID: kindUser + kind.Prefix}, nil)
}
