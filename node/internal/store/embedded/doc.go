// Package embedded stores conversations on the disks of the nodes. State is one member's copy, and
// Group keeps such copies equal through Raft. DESIGN.md of package store explains the rows.
package embedded
