// Package wire has imroute's vocabulary: ids, client frames, messages between nodes, control calls,
// and the codes of all results. docs/reference/protocol.md describes the client protocol.
//
// The package imports nothing else of imroute. It has no state but a pool of buffers.
//
// CBOR maps have small integers as keys. Readers skip unknown keys. Keys and codes are only added,
// never changed.
package wire
