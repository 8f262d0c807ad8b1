package main

import (
	"context"
	"net"
	"runtime"
)

// network is a network namespace that has only a loopback device. One thread is in it, and the processes and sockets which
// that thread creates belong to it too.
type network struct {
	steps chan func()
	ended <-chan struct{}
}

// isolatedNetwork makes a network that lasts until the rig stops.
func (r *rig) isolatedNetwork() (network, error) {
	ctx, cancel := context.WithCancel(context.Background())
	r.atStop(cancel)
	n := network{steps: make(chan func()), ended: ctx.Done()}
	go n.serve()
	return n, n.inside(enterNewNetwork)
}

func (n network) serve() {
	runtime.LockOSThread() // never unlocked, so no other goroutine gets the thread
	for {
		select {
		case step := <-n.steps:
			step()
		case <-n.ended:
			return
		}
	}
}

func (n network) inside(step func() error) error {
	done := make(chan error)
	select {
	case n.steps <- func() { done <- step() }:
		return <-done
	case <-n.ended:
		return net.ErrClosed
	}
}

// dial takes an IP address and a port. For a name, package net would use other threads.
func (n network) dial(ctx context.Context, protocol, addr string) (conn net.Conn, _ error) {
	err := n.inside(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, protocol, addr)
		return err
	})
	return conn, err
}
