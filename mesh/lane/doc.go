// Package lane is not for users. It carries messages between two nodes, in order and exactly once
// while both processes live. A lane uses one stream at a time, and a stream may break at any byte.
//
// A Session is one end of a lane. Both ends work alike: each sends Forwards (messages) and Statuses
// (the results of the other side's messages). Send encodes a message once, into a pooled chunk. One
// goroutine for each stream writes from the chunks, 16 to 64 KiB at a time. A chunk returns to the
// pool after the peer's acknowledgement. When a stream breaks, the mesh attaches the next one. The
// session then resends all that is not acknowledged, and the receiver drops duplicates.
//
// # Promises
//
//   - The Handler sees each message at most once, in the order of Send, and each status exactly
//     once, in the order of Say. If the peer's session ends, Lost reports each message with
//     unknown fate, unless a Resender keeps it for the next process.
//   - Acked(n) follows all refusals of messages up to n, even if the refusals had to be resent.
//   - Receiving never waits for sending. Two lanes that are full in both directions cannot block
//     each other.
//   - Memory is bounded: Config.QueueBytes for messages, twice as much for statuses, one read
//     buffer.
//   - Malformed input ends the stream. Lengths are checked before anything is allocated.
//
// # Left to others
//
//   - The mesh notices dead connections, knows the peer's identity and opens streams.
//   - The router chooses refs. It starts from a random number, because a new process must not take
//     an answer that was meant for the former process.
//   - The router decides what happens to refused and lost messages.
//
// # Format of a stream
//
// A record is a kind and a length in four bytes, and a body. record.go lists the kinds.
//
//	hello   from both sides, the opener first
//	resume  from both sides, after the peer's hello
//	then, in any mixture: messages, statuses, acks
package lane
