// Package raftfsm is not for users. It is the state that all members of a cluster agree on through
// Raft: the members and their incarnations, the owner of each client id, and the nodes that have
// members of each group and service.
//
// [Table] is the pure core, without lock, clock, I/O or randomness. Fed the same log, every table
// gives the same answers and the same hash, also when one started from a snapshot. [FSM] makes it a
// raft.BatchingFSM and adds locks, the applied index to wait for, events and snapshots. DESIGN.md
// explains the rules.
package raftfsm
