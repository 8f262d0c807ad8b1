package raftfsm

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"imroute/mesh/wire"
)

// A login token outlives the node that signed it. A node hands out no token that expires after its
// Node.SignedUntil, which it raises beforehand. When the node goes, the table keeps its public key
// until that time, unless an operator has removed the node. So every valid token has its key, and a
// node that signed nothing leaves nothing behind.

// FormerKey verifies the login tokens of a node that is no longer a member.
type FormerKey struct {
	Node        wire.NodeID `cbor:"1,keyasint"`
	Name        string      `cbor:"2,keyasint"`
	Key         wire.Key    `cbor:"3,keyasint"`
	SignedUntil int64       `cbor:"4,keyasint"` // see Node
}

// Unrecorded is the SignedUntil of a node that was a member below PrivateFeatureLevel.
const Unrecorded = math.MaxInt64

// MaxFormerKeys is how many the table keeps. Beyond that, it drops the key whose tokens expire first.
const MaxFormerKeys = 10_000

// nodeSigns executes KindNodeSigns.
func (t *Table) nodeSigns(c *Command) Result {
	m, r := t.member(c.Node)
	if m == nil {
		return r
	}
	m.SignedUntil = max(m.SignedUntil, c.ExpiresUnix)
	return Result{Code: wire.OK}
}

// keepLoginKey is part of a node's removal.
func (t *Table) keepLoginKey(m *member) {
	if m.Role != RoleRemoved && m.SignedUntil != 0 && m.Keys.Login != (wire.Key{}) {
		t.putFormerKeys([]FormerKey{{Node: m.ID, Name: m.Name, Key: m.Keys.Login, SignedUntil: m.SignedUntil}})
	}
}

// putFormerKeys adds keys, or replaces those of the same nodes. The list is sorted, the last to end first.
func (t *Table) putFormerKeys(keys []FormerKey) {
	list := slices.DeleteFunc(slices.Clone(t.formerKeys), func(old FormerKey) bool {
		return slices.ContainsFunc(keys, func(k FormerKey) bool { return k.Node == old.Node })
	})
	list = append(list, keys...)
	slices.SortStableFunc(list, func(a, b FormerKey) int { return cmp.Compare(b.SignedUntil, a.SignedUntil) })
	t.formerKeys = list[:min(len(list), MaxFormerKeys)]
}

// endFormerKeys executes KindFormerKeysEnd.
func (t *Table) endFormerKeys(c *Command) Result {
	t.formerKeys = slices.DeleteFunc(slices.Clone(t.formerKeys), func(k FormerKey) bool {
		return k.Node == c.Node || k.SignedUntil <= c.ExpiresUnix
	})
	return Result{Code: wire.OK}
}

// dateFormerKeys executes KindFormerKeysDate.
func (t *Table) dateFormerKeys(c *Command) Result {
	var dated []FormerKey
	for _, k := range t.formerKeys {
		if k.SignedUntil == Unrecorded {
			k.SignedUntil = c.ExpiresUnix
			dated = append(dated, k)
		}
	}
	t.putFormerKeys(dated)
	return Result{Code: wire.OK}
}

// FormerKeys returns the keys of former members, the last to end first. Do not change the slice.
func (f *FSM) FormerKeys() []FormerKey {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	return f.table.formerKeys
}

// LoginKeys returns the public keys of the members, and then those of Settings. A restore keeps only the first
// ones, so it drops the oldest after many restores in a row.
func (f *FSM) LoginKeys() []wire.Key {
	f.metaMu.RLock()
	defer f.metaMu.RUnlock()
	var list []wire.Key
	for _, m := range f.table.nodes {
		if m.Keys.Login != (wire.Key{}) {
			list = append(list, m.Keys.Login)
		}
	}
	return append(list, f.table.Settings.LoginKeys...)
}

// LoginKey returns the one of LoginKeys and FormerKeys that begins with a prefix.
func (f *FSM) LoginKey(prefix []byte) (wire.Key, bool) {
	for _, key := range f.LoginKeys() {
		if bytes.HasPrefix(key[:], prefix) {
			return key, true
		}
	}
	for _, k := range f.FormerKeys() {
		if bytes.HasPrefix(k.Key[:], prefix) {
			return k.Key, true
		}
	}
	return wire.Key{}, false
}

// FormerKeyCommands returns the commands that add keys to a table.
func FormerKeyCommands(keys []FormerKey) (commands []*Command) {
	for part := range slices.Chunk(keys, listChunk) {
		commands = append(commands, &Command{Kind: KindFormerKeys, FormerKeys: part})
	}
	return commands
}
