package embedded

import (
	"encoding/binary"
	"hash/crc32"
	"hash/crc64"
	"slices"

	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
	"imroute/raftfsm"
)

// The row with the format also has the state's raftfsm.Versions: a byte with their count, and eight bytes for each.
// Releases up to 0.9.0 read only the format, and drop the rest with their next write. So a copy that such a release has
// changed has unknown versions, and never outdated ones. Checksums leave the row out.

func appendVersions(row []byte, v raftfsm.Versions) []byte {
	return append(append(row, byte(len(v))), numbers(v...)...)
}

// readVersions returns none for a new state.
func (s *State) readVersions(isNew bool) (v raftfsm.Versions, _ error) {
	row, err := s.get([]byte{rowFormat})
	if err != nil || isNew {
		return nil, err
	}
	if len(row) < 2 || len(row) != 2+8*int(row[1]) {
		return raftfsm.UnknownVersions(), nil
	}
	for id := range slices.Chunk(row[2:], 8) {
		v = append(v, binary.BigEndian.Uint64(id))
	}
	return v, nil
}

// recordVersion identifies the content by the latest entry that has changed it: by its index, its time and its last op.
// That does not depend on the version before, so a copy with an unknown version agrees with the others again.
func (b *batch) recordVersion(e *mqttstate.Effects) {
	var last *store.Op
	for i := range b.ops {
		switch o := &b.ops[i]; {
		case o.Kind == store.Begin: // the first op of each writer
			b.versions = b.versions.Started()
		case store.IsDurable(o.Kind) && (o.Kind != store.Command || len(e.Rows) > 0):
			last = o
		}
	}
	if last != nil {
		content := uint64(last.Kind)<<32 | uint64(crc32.Checksum(last.Payload, castagnoli))
		b.versions = b.versions.Changed(crc64.Checksum(numbers(b.index, uint64(b.Time.UnixNano()), last.Sender, last.ID, content), table))
	}
}

// Versions are unknown on a node that has no open copy of the cluster's store.
func (h *driver) Versions() raftfsm.Versions {
	c := h.copy.Load()
	if c == nil {
		if h.Exists() || h.HasFolder() {
			return raftfsm.UnknownVersions()
		}
		return nil
	}
	c.machine.mu.RLock()
	defer c.machine.mu.RUnlock()
	return c.machine.state.now().versions
}
