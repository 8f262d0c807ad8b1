package node

import (
	"context"
	"errors"

	"imroute/node/internal/cluster"
)

// Done returns a channel that is closed when the node has stopped, for any reason: Close, a failed disk, or an operator
// who restarts or removes it. The node then holds no ids and takes no calls, so the program should call Stop and exit.
//
// `imctl cluster restart` refuses a node whose program has called neither Done nor Wait.
func (n *Node) Done() <-chan struct{} {
	if n.member != nil { // nil: Open has failed
		n.member.AllowRestart()
	}
	return n.ctx.Done()
}

// Err returns nil until Done is closed, and then why the node has stopped. Package member has the errors to test for.
func (n *Node) Err() error {
	if n.ctx.Err() == nil {
		return nil
	}
	return n.blameDisk(context.Cause(n.ctx))
}

// Wait returns when the node has stopped. The result is nil after the node left the cluster or was
// closed, otherwise the reason for the end: member.ErrRestart if an operator wants the process to
// start again, and member.ErrDisk if a new Node can continue once the disk works. After member.ErrStartOver, a new
// Node with Config.Token or Config.Discover joins as a new member. The caller must still call Close.
func (n *Node) Wait() error {
	<-n.Done()
	if why := context.Cause(n.ctx); errors.Is(why, cluster.ErrLeft) || errors.Is(why, errClosed) {
		return nil
	}
	return n.Err()
}
