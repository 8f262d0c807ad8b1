package wire

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// Stamp identifies a call that overwrites something, such as the text of a message. A caller's numbers
// rise, and all attempts of one call have the same. The zero Stamp identifies nothing.
type Stamp struct {
	Caller uint64 `cbor:"1,keyasint"`
	Number uint64 `cbor:"2,keyasint"`
}

// Key identifies the caller's changes to one thing in a StampLog. It is stored, so it must never change.
func (s Stamp) Key(names ...string) uint64 {
	b := binary.BigEndian.AppendUint64(nil, s.Caller)
	for _, name := range names {
		b = append(binary.AppendUvarint(b, uint64(len(name))), name...)
	}
	sum := sha256.Sum256(b)
	return binary.BigEndian.Uint64(sum[:])
}

// StampLog has the last number that was applied under each of the most recent keys, the oldest first.
// Key and number take eight bytes each.
type StampLog []byte

const (
	stampEntry  = 16
	stampsInLog = 64
)

// Applied returns the number of a key, or 0.
func (l StampLog) Applied(key uint64) uint64 {
	for entry := range slices.Chunk(l, stampEntry) {
		if len(entry) == stampEntry && binary.BigEndian.Uint64(entry) == key {
			return binary.BigEndian.Uint64(entry[8:])
		}
	}
	return 0
}

// With returns a copy of the log in which key has this number. A full log loses its oldest entry.
func (l StampLog) With(key, number uint64) StampLog {
	next := make(StampLog, 0, len(l)+stampEntry)
	for entry := range slices.Chunk(l, stampEntry) {
		if len(entry) == stampEntry && binary.BigEndian.Uint64(entry) != key {
			next = append(next, entry...)
		}
	}
	next = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(next, key), number)
	return next[max(0, len(next)-stampsInLog*stampEntry):]
}
