// Package client is the Go SDK of imroute. A Client connects one client id to a cluster, and
// reconnects until it is closed or a node ends it. docs/start/first-cluster.md#a-first-client is the guide for applications.
//
// Promised:
//   - Every Send with an ack mode ends: with the result from the cluster, or with a typed error
//     after its time-out. If the connection breaks first, the Client sends the message again, in
//     order and with the same id, and the cluster answers a message that it accepted before with
//     the first result.
//   - Messages arrive in the order in which the cluster delivered them. The Client drops a message
//     id that it received before, also over an earlier connection, and messages of older epochs.
//   - Memory is bounded: see Config.QueueBytes, MaxInFlight and ReceiveBuffer. If the application
//     does not take its messages, the Client stops reading, and the cluster closes the connection.
//   - After Close returned nil, no goroutine of the Client is left.
//
// Not promised: a message with AckNone that was written to a broken connection is not retried.
//
// An idle Client has two goroutines and no buffers. One goroutine decides (timers, addresses,
// reconnecting), the other reads. A writer exists only while there is something to write. It writes
// up to 64 KiB at once, so that many messages share a packet.
package client
