// Package ondemand finds a program that opens an id of a declared kind. node/hold/DESIGN.md has the design.
package ondemand

import (
	"context"
	"io"
	"net"
	"slices"
	"strings"

	"imroute/mesh/wire"
	"imroute/node/internal/base/netconn"
	"imroute/raftfsm"
)

// DefaultLimit is how many ids of a kind an instance holds at most, unless it names a number.
const DefaultLimit = 10_000

// Prefix checks the pattern of a kind, and returns it without its star.
func Prefix(pattern string) (string, error) {
	prefix, ok := strings.CutSuffix(pattern, "*")
	if !ok || len(prefix) > raftfsm.MaxIDKindPrefix || !startable(prefix) || (wire.ClientID{ID: prefix}).Validate() != nil {
		return "", wire.Errorf(wire.BadRequest, "pattern %q: want the first 1 to %d bytes of an id and a star, "+
			`as in "room-*", without "/", and not beginning with "kind:", "node:" or "guest:"`, pattern, raftfsm.MaxIDKindPrefix)
	}
	return prefix, nil
}

// ProgramPrefixes begin the ids of programs themselves.
var ProgramPrefixes = []string{kindUser, "node:", "guest:"}

// IsInternal reports whether an id begins with one of ProgramPrefixes.
func IsInternal(id string) bool {
	return slices.ContainsFunc(ProgramPrefixes, func(prefix string) bool { return strings.HasPrefix(id, prefix) })
}

// startable excludes devices, which would get their user's messages, and the ids of programs themselves.
func startable(id string) bool {
	return !strings.Contains(id, "/") && !slices.ContainsFunc(ProgramPrefixes, func(prefix string) bool { return strings.HasPrefix(id, prefix) })
}

// Request is what a node sends on a stream to an instance. An empty one asks for the load.
type Request struct {
	Start  string `cbor:"1,keyasint,omitempty"` // the id to open
	ShedTo int    `cbor:"2,keyasint,omitempty"` // release the ids beyond this number
	Others bool   `cbor:"3,keyasint,omitempty"` // with Start: after a failure, another instance is asked
	Trial  bool   `cbor:"4,keyasint,omitempty"` // release one id, and name it

	Wakes       bool `cbor:"210,keyasint,omitempty"` // with Start: only stored messages wait for the id, see Request.Limit
	ReleaseIdle bool `cbor:"211,keyasint,omitempty"` // release the ids that Surplus names

	By string `cbor:"212,keyasint,omitempty"` // with Start: the user against whose share the id counts, see Openers

	Waiting int `cbor:"213,keyasint,omitempty"` // with Wakes: how many further ids have stored messages, and are not open
}

// Reply is the instance's answer.
type Reply struct {
	Load int `cbor:"1,keyasint,omitempty"` // its ids of this kind

	// Code is the outcome of a start:
	//
	//	OK             the id is open under Epoch
	//	AlreadyOnline  somebody else was faster
	//	Overloaded     the instance is at its limit
	//	RateLimited    Request.By has used up their share of that limit
	//	Busy           it is opening as many ids as it may
	//	NotReady       it cannot hold ids at the moment
	//	Unavailable    the start has failed, as Text says
	Code  wire.Code  `cbor:"2,keyasint,omitempty"`
	Text  string     `cbor:"3,keyasint,omitempty"`
	Epoch wire.Epoch `cbor:"4,keyasint,omitempty"`

	Released string `cbor:"5,keyasint,omitempty"` // for a Trial
}

// NotHeld is the reply of an instance whose login for the id was refused.
func NotHeld(why *wire.Error) Reply {
	switch {
	case why.Code == wire.AlreadyOnline, why.Code == wire.Overloaded:
		return Reply{Code: why.Code}
	case why.Code.Class() == wire.Final && why.Code != wire.Replaced: // such as a ban
		return Reply{Code: wire.Unavailable, Text: why.Error()}
	}
	return Reply{Code: wire.NotReady}
}

// NotOpened is the reply of an instance whose program has failed to open the id.
func NotOpened(why string) Reply {
	return Reply{Code: wire.Unavailable, Text: "the id could not be opened: " + why}
}

// Instance is a client's connection that has declared a kind. Its node announces it, and answers for it.
type Instance struct {
	Kind      raftfsm.IDKind
	Rebalance bool
	Sync      bool
	Answer    func(Request) Reply // may wait until the id is open
	Known     func()              // is called when the nodes know the instance
}

// Serve answers the request on a stream. If that fails, the node asks another instance.
func Serve(c net.Conn, answer func(Request) Reply) {
	var q Request
	if read(c, &q) != nil {
		return
	}
	reply := answer(q)
	reply.Text = strings.ToValidUTF8(reply.Text[:min(len(reply.Text), wire.MaxText)], "")
	_ = write(c, reply)
}

// exchange is the other side of Serve. It closes c.
func exchange(ctx context.Context, c net.Conn, q Request) (reply Reply, err error) {
	defer c.Close()
	defer context.AfterFunc(ctx, func() { netconn.Abort(c) })()
	if err = write(c, q); err == nil {
		err = read(c, &reply)
	}
	return reply, err
}

func write(c net.Conn, v any) error {
	b, err := wire.Marshal(v)
	if err != nil {
		return err
	}
	if _, err := c.Write(b); err != nil {
		return err
	}
	return c.(netconn.HalfCloser).CloseWrite()
}

func read(c net.Conn, v any) error {
	b, err := io.ReadAll(io.LimitReader(c, wire.MaxHeader))
	if err != nil {
		return err
	}
	return wire.Unmarshal(b, v)
}
