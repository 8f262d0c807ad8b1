package raftfsm

import (
	"iter"
	"slices"

	"imroute/mesh/wire"
)

// A ban, a block or a group rule can reach the log twice, or after its caller's next one. So the table
// remembers the stamps of recent commands, in a fixed number of logs that take 1 MiB at most.
const (
	stampBuckets   = 1024
	bucketsInChunk = 256
)

// stampLogs has the buckets that are in use. Views share the logs, which never change.
type stampLogs map[uint64]stampBucket

type stampBucket struct {
	Index uint64        `cbor:"1,keyasint"`
	Log   wire.StampLog `cbor:"2,keyasint"`
}

func (s stampLogs) parts() iter.Seq[[]stampBucket] { return slices.Chunk(byKey(s), bucketsInChunk) }

func (t *Table) putStamps(b stampBucket) {
	if t.stamps == nil {
		t.stamps = stampLogs{}
	}
	t.stamps[b.Index] = b
}

// target is one thing that a command overwrites.
type target struct {
	key   uint64
	flags GroupFlags // its part of a group rule
}

// targets returns none for a command that cannot have a stamp.
func (c *Command) targets() (all []target) {
	switch {
	case c.Kind == KindBan, c.Kind == KindUnban:
		return []target{{key: c.Stamp.Key("ban", c.Ban.Client.Tenant, c.Ban.Client.ID)}}
	case len(c.Blocks) == 1 && len(c.Blocks[0].Blocked) == 1:
		list := c.Blocks[0]
		return []target{{key: c.Stamp.Key("block", list.User.Tenant, list.User.ID, list.Blocked[0])}}
	case len(c.GroupRules) == 1:
		rule := c.GroupRules[0]
		for _, flags := range []GroupFlags{GroupAccess, GroupAnnouncements, GroupMuted, GroupWriter} {
			if (rule.Flags|rule.Clear)&flags != 0 {
				key := c.Stamp.Key("rule", rule.Tenant, rule.Group, rule.User, string(rune(flags)))
				all = append(all, target{key: key, flags: flags})
			}
		}
	}
	return all
}

// changeOnce is change, without what this command or a later one of its caller has set already.
func (t *Table) changeOnce(index, term uint64, c *Command) (Result, []Event) {
	rest := *c
	rest.GroupRules = slices.Clone(c.GroupRules)
	var due []uint64
	var superseded uint64
	for _, target := range c.targets() {
		applied := t.stamps[target.key%stampBuckets].Log.Applied(target.key)
		if applied < c.Stamp.Number {
			due = append(due, target.key)
			continue
		}
		superseded = max(superseded, applied)
		for i := range rest.GroupRules {
			rest.GroupRules[i].Flags &^= target.flags
			rest.GroupRules[i].Clear &^= target.flags
		}
	}
	if superseded != 0 && len(due) == 0 {
		return Result{Code: wire.OK, Superseded: superseded}, nil
	}
	result, events := t.change(index, term, &rest)
	if result.Code != wire.OK {
		return result, events
	}
	for _, key := range due {
		bucket := key % stampBuckets
		t.putStamps(stampBucket{Index: bucket, Log: t.stamps[bucket].Log.With(key, c.Stamp.Number)})
	}
	result.Superseded = superseded
	return result, events
}
