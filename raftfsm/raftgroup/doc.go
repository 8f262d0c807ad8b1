// Package raftgroup is not for users. It runs one member of the cluster's Raft group, with
// hashicorp/raft below it. It keeps the log, the votes and the snapshots in one folder. Its promises
// are:
//
//   - Fail-stop: after the first failed or late write, or the first damaged entry or vote, it calls
//     Config.Fatal once. From then on it stores, votes for and acknowledges nothing. It never
//     retries: after a failed fsync, the contents of the disk are unknown.
//   - Damage is noticed: everything on the disk has a checksum. A folder that misses a part is
//     refused, and never starts as if it were new.
//   - A folder of a newer program is refused as such, with wire.ErrNewer, and stays as it is.
//   - Votes are atomic: a crash cannot leave half a vote.
//   - Errors say what happened. ErrNotLeader and ErrOverloaded: nothing. ErrUnknown: the command
//     may still take effect.
//
// Others provide the state machine, the network and the lock of the data folder. The barrier of a
// new leader, linearizable reads and leases are above this package. WORKAROUNDS.md says why each
// wrapper around hashicorp/raft is needed.
//
//	raft.db        bbolt: version, log entries, current term, last vote, index of the newest snapshot
//	snapshots/     one file for each of the newest two snapshots
//
// The only cure for damage is to remove the node from the cluster, empty its data folder, and let
// it join as a new member: what a voter has forgotten cannot be guessed.
package raftgroup
