// Package refusal tells operators what a node has refused, and why its sessions have ended.
//
// Every door reports to one Log. An event is then counted, is a step in the client's trace, is logged
// at a limited rate, and is remembered for `imctl route get`.
package refusal

import (
	"log/slog"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/telemetry/trace"
)

// What is the thing that was refused, or has ended.
type What uint8

const (
	Connection   What = iota // before it became a session: at TLS or HTTP
	Login                    // or a connection that never sent one
	Session                  // has ended, for any reason
	Message                  // from the client
	Will                     // at the login, or when it is due
	Subscription             // of MQTT, or a membership that the node has ended
	Request                  // any other frame, such as a join or a watch
	Delivery                 // a message to the client
	whats
)

func (w What) String() string {
	return [whats]string{"connection", "login", "session", "message", "will", "subscription", "request", "delivery"}[w]
}

// Conn is a client's connection. *gateway.Session implements it.
type Conn interface {
	Client() wire.ClientID
	ID() wire.SessionID
	Epoch() wire.Epoch
	RemoteAddr() string
	Transport() string
}

// Event is a refusal, or the end of a session.
type Event struct {
	What   What
	Client wire.ClientID // zero: unknown. A refused login may only have claimed it
	Target string        // the topic, filter or recipient, if there is one; may share a buffer
	Code   wire.Code
	Text   string

	Conn    Conn          // nil: the client is not connected here
	Remote  string        // the client's address, if there is no Conn
	Holder  wire.ClientID // of a session or a login in a slot
	Lasted  time.Duration // of a session or a login
	Routine bool          // it is part of normal operation, so only the level debug logs it
	Traced  bool          // the trace has this already, as the outcome of a message
}

// Of returns the event in which the client of c is refused something.
func Of(c Conn, what What, target string, why *wire.Error) Event {
	return Event{What: what, Client: c.Client(), Target: target, Code: why.Code, Text: why.Text, Conn: c}
}

// Is reports whether a result refuses what was asked. One that is in doubt does not.
func Is(result wire.Code) bool {
	switch result {
	case wire.None, wire.Delivered, wire.Stored, wire.Accepted, wire.Offline, wire.Joined, wire.Left, wire.OK, wire.Gone,
		wire.Timeout, wire.Unknown:
		return false
	}
	return true
}

// Log takes the events of one node. A nil Log drops them. All methods are safe for concurrent use.
type Log struct {
	steps  *trace.Log
	counts [whats]wire.CodeCounts
	log    limitedLog
	memory memory
}

// NewLog returns a Log that writes to a log and to traces. steps may be nil.
func NewLog(log *slog.Logger, steps *trace.Log) *Log {
	return &Log{steps: steps, log: limitedLog{to: log, kinds: map[kind]*period{}}, memory: newMemory()}
}

// Recorder is a Log as public packages name it, so that a release does not freeze the Log's other methods.
type Recorder interface {
	Report(e Event)
	Last(client wire.ClientID) []Record
	Counts(what What) map[wire.Code]uint64
}

// Report records an event. It does not wait. The caller must not hold the lock of e.Conn.
func (b *Log) Report(e Event) {
	if b == nil {
		return
	}
	b.counts[e.What].Add(e.Code)
	e.Target, e.Text = wire.Printable(e.Target, maxTarget), wire.Printable(e.Text, wire.MaxText)
	now := time.Now()
	b.trace(&e)
	b.memory.put(&e, now)
	b.log.write(&e, now)
}

// Counts returns how often each reason has occurred. The caller owns the map.
func (b *Log) Counts(what What) map[wire.Code]uint64 { return b.counts[what].Read() }

func (b *Log) trace(e *Event) {
	if e.Traced || !b.steps.Follows(e.Client.Tenant, e.Client.ID, e.Target, "") {
		return
	}
	step := trace.Step{Tenant: e.Client.Tenant, Client: e.Client.ID, To: e.Target, Code: e.Code, Text: e.Text, Holder: e.Holder}
	switch e.What {
	case Login:
		step.Event = admin.TraceLogin
	case Session:
		step.Event = admin.TraceClose
	default:
		step.Event, step.Text = admin.TraceRefused, e.describe()
	}
	if e.Conn != nil {
		step.Epoch = e.Conn.Epoch()
	}
	b.steps.Add(step)
}

// describe puts what was refused before the reason.
func (e *Event) describe() string {
	text := e.What.String()
	if e.Target != "" {
		text += ` to "` + e.Target + `"`
	}
	if e.Text != "" {
		text += ": " + e.Text
	}
	return text
}

func (e *Event) remote() string {
	if e.Conn != nil {
		return e.Conn.RemoteAddr()
	}
	return e.Remote
}

// maxTarget limits the bytes of a target that are kept. A topic may have 64 KiB.
const maxTarget = 255
