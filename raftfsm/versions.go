package raftfsm

import (
	"slices"

	"imroute/mesh/wire"
)

// Versions identifies the durable content of a log, the routing table's or the store's. Copies of a data folder compare
// their Versions to find out whether one has all changes of the other.
//
// The first number stands for the present content, and each change replaces it. The others stand for the content at
// earlier starts, because that is when a folder may have been copied. A log that has had no change has no numbers.
// The methods never modify their receiver.
type Versions []uint64

const (
	// VersionsFeatureLevel covers the Versions of the table, and a cluster's Offer.
	VersionsFeatureLevel uint32 = 17

	// MaxVersions bounds the length of Versions. The oldest numbers are dropped.
	MaxVersions = 16

	unknownVersion = 1
)

// UnknownVersions stands for content of which there is no record. No Versions include it.
func UnknownVersions() Versions { return Versions{unknownVersion} }

// Unknown reports whether there is no record of the present content.
func (v Versions) Unknown() bool { return len(v) > 0 && v[0] == unknownVersion }

// Changed returns the Versions after a change. id must differ from that of any other content.
func (v Versions) Changed(id uint64) Versions {
	return append(Versions{max(id, unknownVersion+1)}, v[min(len(v), 1):]...)
}

// Started returns Versions that remember the present content after further changes.
func (v Versions) Started() Versions {
	if len(v) == 0 || len(v) > 1 && v[0] == v[1] {
		return v
	}
	return append(Versions{v[0]}, v[:min(len(v), MaxVersions-1)]...)
}

// Include reports whether this log has every change that another one has.
func (v Versions) Include(other Versions) bool {
	return len(other) == 0 || !other.Unknown() && slices.Contains(v, other[0])
}

// isDurable reports whether a command changes something that users expect to outlive the nodes. A new kind counts
// unless it is listed here.
func (c *Command) isDurable() bool {
	switch c.Kind {
	case KindInit, KindFeatureLevel, KindTokenCreate, KindBansEnd, KindFormerKeysDate,
		KindNodeJoin, KindNodeUp, KindNodeExpire, KindNodeDrain, KindNodeDown, KindNodeKeys,
		KindNodeStop, KindNodeSpare, KindNodeSigns, KindOffer, KindAcceptOffer, KindGiveWay:
		return false
	case KindNodeRole: // a copy would still accept the node that an operator has removed
		return c.Role == RoleRemoved
	case KindNodeRemove:
		return !c.Automatic
	case KindProtect, KindRecordIDKinds: // nodes derive them from their flags and programs, in any cluster
		return false
	case KindFormerKeysEnd:
		return c.Node != 0 // otherwise the keys have expired
	}
	return true
}

// createsStore reports whether a command only records where the store is. The store has Versions of its own.
func (c *Command) createsStore() bool {
	return c.Kind == KindSetSettings && (len(c.Settings.History) > 0 || c.Settings.Database)
}

// recordVersion follows each command that has succeeded. levelBefore is the feature level before the command.
func (t *Table) recordVersion(c *Command, levelBefore uint32) {
	switch {
	case t.FeatureLevel < VersionsFeatureLevel:
	case c.Kind == KindFeatureLevel && levelBefore < VersionsFeatureLevel: // earlier changes have left no record
		t.Versions = t.Versions.Changed(t.Hash())
	case c.Kind == KindNodeUp:
		t.Versions = t.Versions.Started()
	case c.isDurable() && !c.createsStore():
		if c.Kind == KindRecover { // it precedes the first KindNodeUp
			t.Versions = t.Versions.Started()
		}
		encoded, _ := wire.Marshal(c) // a command that was decoded can be encoded
		d := newDigest()
		for _, id := range t.Versions {
			d.number(id)
		}
		d.text(string(encoded))
		t.Versions = t.Versions.Changed(d.sum())
	}
}

// Versions identifies the keys, bans, blocks, rules and settings, as far as they have changed since KindInit.
func (f *FSM) Versions() Versions {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	if f.table.FeatureLevel < VersionsFeatureLevel {
		return UnknownVersions()
	}
	return f.table.Versions
}
