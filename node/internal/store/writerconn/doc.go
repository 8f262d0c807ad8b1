// Package writerconn connects each node with the writer of the store. Ops go up. Answers come
// down, and the changes that the node needs, in the writer's order.
//
// Client is a node's end, and Server the writer's. frames.go has the protocol. Reader is the way of
// every query to the writer. The package neither stores changes nor knows sessions: package coordinator
// does both. DESIGN.md says why no session misses a change.
package writerconn
