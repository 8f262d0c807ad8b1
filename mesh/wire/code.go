package wire

import (
	"errors"
	"fmt"
	"sync/atomic"
)

// Code is an outcome: the result of a send, the reason for the end of a session, or the answer of a
// call between nodes. Numbers are append-only. Compare codes, never texts.
type Code uint16

// Class says whether to try again.
type Class uint8

const (
	Final          Class = iota // success, or an error that a retry would get again
	RetryHere                   // try again at the same node
	RetryElsewhere              // try again at another node
)

func (c Class) String() string {
	return [...]string{"final", "retry-here", "retry-elsewhere"}[min(c, RetryElsewhere)]
}

// Results of a send.
const (
	None        Code = 0  // no answer yet
	Delivered   Code = 1  // the recipient's SDK has the message (ack owner), or its application has handled it (ack client)
	Offline     Code = 2  // the recipient is not logged in anywhere
	Unavailable Code = 3  // no quorum, or no node could answer, within the time-out
	Timeout     Code = 4  // unknown outcome: no answer within the message's time-out
	Unknown     Code = 5  // unknown outcome: the connection broke, or the node lost its lease during the write
	Overloaded  Code = 6  // a queue is full; nothing was delivered
	TooLarge    Code = 7  // payload over the limit
	BadRequest  Code = 8  // a field is missing or malformed
	OutOfOrder  Code = 9  // a later message of the sender has already arrived
	Forbidden   Code = 10 // the token or the back end does not allow this
	Accepted    Code = 11 // ack none over the HTTP API: the node will send the message
	NotOwner    Code = 12 // between nodes: this node does not own the recipient
	RateLimited Code = 13 // over the limit of the client or its tenant: wait for retry_ms
	Stored      Code = 14 // on the disks of a majority
	Gone        Code = 15 // the message was recalled, has expired or was never stored
	Full        Code = 16 // there is no free space to store messages
	NotAuthor   Code = 17 // another author has the streamed message, or may take it
	Stopped     Code = 18 // a reader or back end has stopped the streamed message
	Joined      Code = 20 // the session is a member and gets all later messages
	Left        Code = 21 // the session is no longer a member
	GroupClosed Code = 22 // an operator closed the group and removed all members
)

// Results of a change to a stored message.
const (
	VersionMismatch Code = 25 // the text has changed since the version that the edit names
)

// Reasons why a session was closed or a login refused.
const (
	Bye            Code = 100 // the client asked for it
	Replaced       Code = 101 // another program logged in with this id
	Superseded     Code = 102 // a later login of the same program took over
	Kicked         Code = 103 // an operator or back end closed the session
	IdleTimeout    Code = 104 // the client was silent for longer than idle_ms
	Draining       Code = 105 // this node sends its clients elsewhere
	LeaseLost      Code = 106 // this node may no longer deliver
	BadToken       Code = 107 // missing, malformed, wrongly signed, or for another client
	TokenExpired   Code = 108 // get a new token and log in again
	SlowReader     Code = 109 // the client did not read fast enough
	ProtocolError  Code = 110 // malformed, oversized or unexpected frame
	Busy           Code = 111 // too many logins at once; wait for retry_ms
	AlreadyOnline  Code = 112 // policy "reject" or if_free: the id is held; a joining node's name is taken
	LoginTimeout   Code = 113 // no login frame, or no registration, in time
	BadVersion     Code = 114 // unknown protocol version
	ShuttingDown   Code = 115 // this node is stopping
	ConnectionLost Code = 116 // never sent: the client noticed a broken connection
	NoQuorum       Code = 117 // this node cannot register clients at the moment
)

// Answers of control calls between nodes.
const (
	OK             Code = 200 // success, also of a client's watch, sync, fetch, mark or recall
	NotLeader      Code = 201 // ask the node named in the answer
	NotMember      Code = 202 // the node is no member of the cluster
	BadIncarnation Code = 203 // that incarnation has ended, or never existed
	NotReady       Code = 204 // the node is still starting
	Refused        Code = 205 // the text gives the reason
	Internal       Code = 206 // a node failed; its log has the cause
)

var codes = map[Code]struct {
	name  string
	class Class
}{
	None: {"none", Final}, Delivered: {"delivered", Final}, Offline: {"offline", Final},
	Unavailable: {"unavailable", RetryHere}, Timeout: {"timeout", RetryHere},
	Unknown: {"unknown", RetryHere}, Overloaded: {"overloaded", RetryHere},
	TooLarge: {"too_large", Final}, BadRequest: {"bad_request", Final},
	OutOfOrder: {"out_of_order", Final}, Forbidden: {"forbidden", Final},
	Accepted: {"accepted", Final}, NotOwner: {"not_owner", RetryHere},
	RateLimited: {"rate_limited", RetryHere}, Joined: {"joined", Final}, Left: {"left", Final},
	GroupClosed: {"group_closed", Final}, Stored: {"stored", Final}, Gone: {"gone", Final}, Full: {"full", RetryHere}, Bye: {"bye", Final}, Replaced: {"replaced", Final},
	VersionMismatch: {"version_mismatch", Final}, Superseded: {"superseded", Final}, Kicked: {"kicked", Final},
	IdleTimeout: {"idle_timeout", RetryHere}, Draining: {"draining", RetryElsewhere},
	LeaseLost: {"lease_lost", RetryElsewhere}, BadToken: {"bad_token", Final},
	TokenExpired: {"token_expired", RetryHere}, SlowReader: {"slow_reader", RetryHere},
	ProtocolError: {"protocol_error", Final}, Busy: {"busy", RetryElsewhere},
	AlreadyOnline: {"already_online", Final}, LoginTimeout: {"login_timeout", RetryElsewhere},
	BadVersion: {"bad_version", Final}, ShuttingDown: {"shutting_down", RetryElsewhere},
	ConnectionLost: {"connection_lost", RetryElsewhere}, NoQuorum: {"no_quorum", RetryElsewhere},
	NotAuthor: {"not_author", Final}, Stopped: {"stopped", Final},
	OK: {"ok", Final}, NotLeader: {"not_leader", RetryElsewhere}, NotMember: {"not_member", Final},
	BadIncarnation: {"bad_incarnation", Final}, NotReady: {"not_ready", RetryHere},
	Refused: {"refused", Final}, Internal: {"internal", RetryHere},
}

func (c Code) String() string {
	if e, ok := codes[c]; ok {
		return e.name
	}
	return fmt.Sprintf("code_%d", uint16(c))
}

// Class returns RetryElsewhere for an unknown code, which comes from a newer node.
func (c Code) Class() Class {
	if e, ok := codes[c]; ok {
		return e.class
	}
	return RetryElsewhere
}

// IsRefusal reports whether a result claims that the attempt to send had no effect. Every code does, unless it is a
// success or leaves the outcome open. Such a claim is true only of the attempt that it answers, so whoever has made an
// earlier attempt without an answer must report Unknown instead.
func (c Code) IsRefusal() bool {
	switch c {
	case None, Delivered, Accepted, Stored, Joined, Left, OK, Timeout, Unknown:
		return false
	}
	return true
}

// Error is a Code with an explanation. Without Text, the message is the code's name.
type Error struct {
	Code Code
	Text string
}

func (e *Error) Error() string {
	if e.Text == "" {
		return e.Code.String()
	}
	return e.Code.String() + ": " + e.Text
}

// Is reports whether target is an *Error with the same code and no text. So errors.Is finds a code, whatever its
// explanation.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && e != nil && t != nil && t.Code == e.Code && t.Text == ""
}

// Errorf makes an *Error.
func Errorf(c Code, format string, args ...any) *Error {
	return &Error{c, fmt.Sprintf(format, args...)}
}

// ErrorOf returns the *Error that err holds. Without one, it makes one of this code.
func ErrorOf(err error, otherwise Code) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	return &Error{otherwise, err.Error()}
}

// CodeCounts counts by code, without a lock or an allocation. The zero value is ready, and several
// goroutines may use it.
type CodeCounts [256]atomic.Uint64

// Add counts one. A code of a newer node counts as Unknown.
func (n *CodeCounts) Add(c Code) {
	if int(c) >= len(n) {
		c = Unknown
	}
	n[c].Add(1)
}

// Read returns the counters above zero. The caller owns the map.
func (n *CodeCounts) Read() map[Code]uint64 {
	out := map[Code]uint64{}
	for c := range n {
		if v := n[c].Load(); v > 0 {
			out[Code(c)] = v
		}
	}
	return out
}
