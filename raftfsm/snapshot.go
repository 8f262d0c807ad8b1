package raftfsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"runtime"
	"slices"

	"imroute/mesh/wire"
)

// A snapshot is: magic (8 bytes) · format version (2, big-endian) · chunks. The chunks are one
// header, nodes, tokens, removed ids, routes, topics, API keys, bans, blocks, rules for groups, stamps, former login keys,
// stamps and one trailer. Nothing may follow. Version 2 added topics. It is written only after
// TopicFeatureLevel is agreed, so that older members can read the snapshots before.
//
//	chunk: kind (1 byte) · length of the payload (4, big-endian) · payload · CRC-32C (4)
//
// Each checksum continues that of the chunk before, so lost, repeated or swapped chunks are noticed
// as well. Routes and topics are packed rows, everything else is CBOR.
const (
	snapshotMagic   = "imrtsnap"
	snapshotVersion = 2 // the highest that is read
	versionNoTopics = 1

	chunkHeader  = 1
	chunkNode    = 2
	chunkTokens  = 3
	chunkRemoved = 4
	chunkRoutes  = 5
	chunkTrailer = 6
	chunkTopics  = 7  // comes before the trailer
	chunkKeys    = 8  // comes before the trailer, from KeyFeatureLevel on
	chunkBans    = 9  // comes before the trailer, from TrustFeatureLevel on
	chunkBlocks  = 10 // comes before the trailer, from RevisionFeatureLevel on

	chunkGroupRules = 11 // comes before the trailer, from RevisionFeatureLevel on
	chunkStamps     = 12 // comes before the trailer, from DeliveryFeatureLevel on
	chunkFormerKeys = 33 // comes before the trailer, from PrivateFeatureLevel on

	routesChunk = 64 << 10  // a chunk of routes or topics is written once it has this many bytes
	maxChunk    = 512 << 10 // the largest chunk is a node with the results of a full batch
	listChunk   = 500       // entries of a chunk with a list

	packedRow = 4 + 2 + 24 // node u32 · tenant length u8 · id length u8 · instance, attempt, epoch u64 · tenant · id
)

// Errors of reading a snapshot. The wrapping error says more.
var (
	ErrSnapshotDamaged = errors.New("snapshot is damaged")
	ErrSnapshotForeign = errors.New("snapshot is of another cluster")
	ErrSnapshotVersion = fmt.Errorf("%w to upgrade this node", wire.ErrNewer)
)

type snapshotHeader struct {
	Meta    meta   `cbor:"1,keyasint"`
	Index   uint64 `cbor:"2,keyasint"`
	Nodes   int    `cbor:"3,keyasint"`
	Tokens  int    `cbor:"4,keyasint"`
	Removed int    `cbor:"5,keyasint"`
	Routes  int    `cbor:"6,keyasint"`
	Topics  int    `cbor:"7,keyasint,omitempty"` // holdings
	Keys    int    `cbor:"8,keyasint,omitempty"`
	Bans    int    `cbor:"9,keyasint,omitempty"`
	Blocks  int    `cbor:"10,keyasint,omitempty"`

	GroupRules int `cbor:"11,keyasint,omitempty"`
}

type snapshotNode struct {
	Node  Node      `cbor:"1,keyasint"`
	Batch lastBatch `cbor:"2,keyasint"`
}

type snapshotTrailer struct {
	Chunks int `cbor:"1,keyasint"`
	Routes int `cbor:"2,keyasint"`
	Topics int `cbor:"3,keyasint,omitempty"` // holdings
}

// chunkWriter writes chunks. It yields the processor between them. After the first error it writes
// nothing.
type chunkWriter struct {
	w      io.Writer
	crc    uint32
	chunks int
	buf    []byte
	err    error
}

func (cw *chunkWriter) write(b []byte) {
	if cw.err == nil {
		_, cw.err = cw.w.Write(b)
	}
}

func (cw *chunkWriter) begin(version uint16) {
	b := binary.BigEndian.AppendUint16([]byte(snapshotMagic), version)
	cw.crc = crc32.Checksum(b, castagnoli)
	cw.write(b)
}

func (cw *chunkWriter) chunk(kind byte, payload []byte) {
	if len(payload) > maxChunk && cw.err == nil {
		cw.err = fmt.Errorf("chunk of %d bytes, at most %d", len(payload), maxChunk)
	}
	cw.buf = append(cw.buf[:0], kind)
	cw.buf = binary.BigEndian.AppendUint32(cw.buf, uint32(len(payload)))
	cw.buf = append(cw.buf, payload...)
	cw.crc = crc32.Update(cw.crc, castagnoli, cw.buf)
	cw.write(binary.BigEndian.AppendUint32(cw.buf, cw.crc))
	cw.chunks++
	runtime.Gosched()
}

func (cw *chunkWriter) value(kind byte, v any) {
	b, err := wire.Marshal(v)
	if err != nil && cw.err == nil {
		cw.err = err
	}
	cw.chunk(kind, b)
}

func writeList[T any](cw *chunkWriter, kind byte, list []T) {
	for part := range slices.Chunk(list, listChunk) {
		cw.value(kind, part)
	}
}

// packed writes the rows in buf, and empties it, if there are that many bytes.
func (cw *chunkWriter) packed(kind byte, buf []byte, least int) []byte {
	if len(buf) < least {
		return buf
	}
	cw.chunk(kind, buf)
	return buf[:0]
}

// WriteSnapshot writes the view as a snapshot, 64 KiB at a time.
func (v *View) WriteSnapshot(w io.Writer) error {
	cw := &chunkWriter{w: w}
	if v.meta.FeatureLevel < TopicFeatureLevel {
		cw.begin(versionNoTopics)
	} else {
		cw.begin(snapshotVersion)
	}
	cw.value(chunkHeader, snapshotHeader{v.meta, v.Index, len(v.members), len(v.tokens), len(v.removed), v.rows, v.holds, len(v.keys), len(v.bans), v.blocks.count, v.groups.Len()})
	ordinals := make(map[wire.NodeID]uint32, len(v.members))
	for i := range v.members {
		m := &v.members[i]
		ordinals[m.ID] = uint32(i)
		cw.value(chunkNode, snapshotNode{m.Node, m.batch})
	}
	writeList(cw, chunkTokens, v.tokens)
	writeList(cw, chunkRemoved, v.removed)
	routes := v.writeRoutes(cw, ordinals)
	topics := v.writeTopics(cw, ordinals)
	writeList(cw, chunkKeys, v.keys)
	writeList(cw, chunkBans, v.bans)
	for part := range SplitBlockLists(v.BlockLists()) {
		cw.value(chunkBlocks, part)
	}
	for part := range SplitGroupRules(v.groups.All()) {
		cw.value(chunkGroupRules, part)
	}
	for part := range v.stamps.parts() {
		cw.value(chunkStamps, part)
	}
	writeList(cw, chunkFormerKeys, v.former)
	cw.value(chunkTrailer, snapshotTrailer{cw.chunks + 1, routes, topics})
	if cw.err != nil {
		return fmt.Errorf("write snapshot: %w", cw.err)
	}
	return nil
}

func (v *View) writeRoutes(cw *chunkWriter, ordinals map[wire.NodeID]uint32) (routes int) {
	byOwner := make([]uint32, len(v.owners))
	for i, o := range v.owners {
		byOwner[i] = ordinals[o.node]
	}
	buf := make([]byte, 0, routesChunk+packedRow+wire.MaxTenant+wire.MaxClientID)
	for i := 0; i < stripes && cw.err == nil; i++ {
		for p, off := range rowsOf(v.stripes[i].each) {
			ord := p.owner(off)
			if !v.owners[ord].live {
				continue
			}
			row := p.row(off)
			buf = le.AppendUint32(buf, byOwner[ord])
			buf = append(buf, row[28], row[29])
			buf = append(buf, row[4:28]...)
			buf = append(buf, row[rowHeader:]...)
			routes++
			buf = cw.packed(chunkRoutes, buf, routesChunk)
		}
	}
	cw.packed(chunkRoutes, buf, 1)
	return routes
}
