// Package gateway holds the connections of clients: the TCP and WebSocket listeners, the login, and one
// Session for each connection with its queues, its memory of message ids and its fence. DESIGN.md explains
// the design.
//
// Promised:
//   - Every queue has a bound. What does not fit is refused with a code and counted. A client that
//     does not read loses its connection and slows down no other client.
//   - Messages leave in the order in which Session.Deliver accepted them, and only while the node's
//     lease holds. `delivered` is reported only if the lease still holds after the write, or at the client's receipt.
//   - Once Session.Fenced is closed, no byte of a message leaves for that client, and the outcome
//     of every accepted message has been reported. The client cannot delay that.
//   - A connection gets a message id once, within the window of dedupe, and no message of a sender
//     overtakes a later one.
//   - A stranger can harm its own connection only.
//
// The node decides who owns a client id, where messages go and whether the lease holds: see
// Backend.
//
// # Locks
//
// Locks are taken in this order:
//
//  1. bundler.waking
//  2. Session.mu of a slot, and never that of two slots
//  3. Session.mu of a session with a connection of its own
//  4. slot.mu, routing.Member.mu, or the locks of package replay: Service.mu, then List.mu, then memory.mu
//
// The locks of the Gateway and its limits are never held together with any of these. The gateway holds no lock
// while it calls a method of Backend or Receipt.
package gateway
