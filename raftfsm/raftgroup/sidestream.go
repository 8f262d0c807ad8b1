package raftgroup

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// A side stream shares Raft's layer, and carries a request that Raft does not have. Its first byte
// names the request, and is no type of Raft's. The peer returns that byte if it knows the request.
const (
	sideCopy   = 0x80 // then Copier.Send talks to Copier.Receive
	sideNeeded = 0x81 // the answer is neededFrom in eight bytes
)

// copyTimeouts is how many times Config.RPCTimeout a copy may make no progress. Both ends pause to
// check and sync whole files.
const copyTimeouts = 12

// dialSide opens a side stream, on which each read and write may take timeout.
func (t *transport) dialSide(target raft.ServerAddress, request byte, timeout time.Duration) (net.Conn, error) {
	conn, err := t.conns.Dial(target, timeout)
	if err != nil {
		return nil, err
	}
	conn = idleConn{conn, timeout}
	b := []byte{request}
	if _, err = conn.Write(b); err == nil {
		_, err = io.ReadFull(conn, b)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// serveSide answers a side stream. The caller closes it.
func (s *Store) serveSide(request byte, conn net.Conn) {
	conn = idleConn{conn, copyTimeouts * s.cfg.RPCTimeout}
	switch {
	case request == sideNeeded:
		answer := binary.BigEndian.AppendUint64([]byte{request}, s.neededFrom())
		_, _ = conn.Write(answer) // the follower asks again before its next snapshot
	case request == sideCopy && s.snaps.state != nil:
		_, err := conn.Write([]byte{request})
		if err == nil {
			err = s.snaps.state.Receive(conn)
		}
		if err != nil && s.ctx.Err() == nil {
			s.cfg.Logger.Warn("a copy of the state has not arrived completely; the leader tries again", "err", err)
		}
	}
}

// acceptedConn is an incoming stream. If it is a side stream, the first Read serves it and returns
// io.EOF. So Raft's goroutine for that stream does the work, and Accept never waits for a byte.
type acceptedConn struct {
	net.Conn
	serve func(request byte, conn net.Conn) // nil after the first byte
}

func (c *acceptedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n == 0 || c.serve == nil {
		return n, err
	}
	serve := c.serve
	c.serve = nil
	if b[0] < sideCopy {
		return n, err
	}
	serve(b[0], c.Conn)
	return 0, io.EOF
}

// idleConn gives each read and write its own deadline.
type idleConn struct {
	net.Conn
	timeout time.Duration
}

func (c idleConn) Read(b []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout)) // fails only on a closed stream
	return c.Conn.Read(b)
}

func (c idleConn) Write(b []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout))
	return c.Conn.Write(b)
}
