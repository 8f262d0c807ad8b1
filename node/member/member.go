// Package member has the errors with which a node stops, and the work on the data folder of a stopped node. Only the
// errors are for users; imctl needs the rest.
package member

import (
	"imroute/node/internal/cluster"
	"imroute/node/internal/routing/ownership"
)

// Errors of Node.Wait. Test for them with errors.Is.
var (
	// ErrDisk stops a node whose disk is full, hung or failing. Open a new node in the same folder once the disk works.
	ErrDisk = cluster.ErrDisk
	// ErrRestart stops a node that an operator has asked to restart.
	ErrRestart = cluster.ErrRestart
	// ErrRemoved stops a node that has left the cluster, or was removed from it.
	ErrRemoved = ownership.ErrRemoved
	// ErrStartOver is an ErrRemoved without an operator. A new node in the same folder may join as a new member.
	ErrStartOver = cluster.ErrStartOver
)
