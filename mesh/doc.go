// Package mesh is not for users. It carries bytes between the nodes of a cluster: calls, lanes of
// messages, and Raft's streams. DESIGN.md explains the reasons.
//
// One UDP socket carries everything. Each pair of members keeps two QUIC connections, and dials
// others when it needs them. TLS tells the kinds apart by ALPN:
//
//	imroute-raft/1   Raft, and the calls that must not wait behind data (see connFor)
//	imroute-data/1   lanes, and all other calls
//	imroute-bytes/1  streams of bytes between programs, opened by the dialler
//	imroute-history/1  stored conversations: Raft, and messages to and from the node that writes
//	imroute-join/1   one request of a node without certificate
//	imroute-guest/1  streams of bytes and signals of a program that is no member, see guest.go
//
// The first stream of a connection between members exchanges hellos. The answer means that the
// connection was accepted. Each stream begins with one byte, its kind:
//
//	1 hello   block: CBOR hello → block: CBOR hello
//	2 raft    a connection of raft.NetworkTransport           (raft and history connections)
//	3 call    kind byte · uint32 timeout in ms · block: request → uint16 code · block: answer or text
//	4 lane    lane number byte · the stream of package lane           (data connections only)
//	6 feed    a stream of package keep                        (history connections only)
//	5 bytes   block: request → uint16 code · block: text · bytes       (bytes and guest connections)
//	7 relay   block: uint64 node → uint16 code · block: text · packets  (raft and data connections)
//	8 tunnel  empty block → uint16 code · block: text · packets         (likewise, opened by the relay)
//
// On a connection for streams between programs, each side also opens one unidirectional stream, for the grants of
// credit.go.
//
// A block is a uint32 length and that many bytes, and a packet has a uint16 length. All integers are
// big-endian. A join is a block in each direction, on a stream without kind byte.
package mesh
