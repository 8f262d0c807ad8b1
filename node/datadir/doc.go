// Package datadir is not for users. It keeps everything that a node must not forget, apart from the
// Raft log. Its promises are:
//
//   - One process at a time: Open takes a lock that the system releases when the process ends. So
//     its holder knows that the former process in this folder has ended: see SameLock.
//   - What was written survives a power loss, in the order in which it was written.
//   - A damaged file is restored from its copy: see Protect. Without one, it is an error that names
//     the file and says what to do. It never counts as missing.
//   - Only the owner may read the folder: modes 0700 and 0600.
//
// The files are:
//
//	lock              the process that has the lock; empty: the last one ended in order
//	mark-N            shows copies by their age: see CheckCopy
//	node.json         the folder's version, the node's id and reset key; its presence marks a complete folder
//	boot.json         how often the node was started, and under which lock
//	members.json      the last known members
//	recovered.json    the recovery that the Raft folder descends from; missing: none
//	leaving.json      how far the node has come with leaving; missing: it stays
//	raft/             see package raftfsm/raftgroup
//	raft.damaged/     the last log that was replaced
//	identity/         node.crt, node.key, ca.crt, and on voters ca.key (PEM); copies.key has the copies
//	secrets/          admin.token, client.key, timings, needs-audience, and if they apply dev-mode and discovery
package datadir
