package embedded

import (
	"encoding/binary"
	"time"

	"imroute/node/internal/store"
)

// timeMask selects the time from the first eight bytes of an entry.
const timeMask = 1<<56 - 1

// encodeOps makes the entry of the Raft log for ops that the writer got at that time:
//
//	format, one byte; 0 stands for format 2 · time in ms, seven bytes · each op after its length
func encodeOps(at time.Time, ops []store.Op) []byte {
	size := 8
	for i := range ops {
		size += 4 + store.Size(&store.Change{Op: ops[i]})
	}
	b := binary.BigEndian.AppendUint64(make([]byte, 0, size), uint64(at.UnixMilli())&timeMask)
	if format := store.FormatOf(ops); format > store.Format2 {
		b[0] = format
	}
	for i := range ops {
		start := len(b)
		b = store.AppendChange(append(b, 0, 0, 0, 0), &store.Change{Op: ops[i]})
		binary.BigEndian.PutUint32(b[start:], uint32(len(b)-start-4))
	}
	return b
}

// decodeOps reads the result of encodeOps. The ops share memory with into, their payloads with b.
func decodeOps(into []store.Op, b []byte) (at time.Time, ops []store.Op, err error) {
	if len(b) < 8 {
		return at, nil, store.ErrDamaged
	}
	if b[0] > store.NewestFormat {
		return at, nil, newer("the entry", uint64(b[0]), store.NewestFormat)
	}
	at, b = time.UnixMilli(int64(binary.BigEndian.Uint64(b)&timeMask)), b[8:]
	ops = into[:0]
	for len(b) > 0 {
		if len(b) < 4 || uint64(len(b)-4) < uint64(binary.BigEndian.Uint32(b)) {
			return at, nil, store.ErrDamaged
		}
		end := 4 + int(binary.BigEndian.Uint32(b))
		var c store.Change
		if err := store.DecodeChange(&c, b[4:end]); err != nil {
			return at, nil, err
		}
		ops, b = append(ops, c.Op), b[end:]
	}
	return at, ops, nil
}
