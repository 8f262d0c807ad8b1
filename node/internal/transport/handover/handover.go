// Package handover defines how a Go program and its node agree on the orderly move of an id.
// node/hold/DESIGN.md explains the steps.
package handover

import (
	"context"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
)

// The values of wire.Frame.Handover. Numbers are append-only.
const (
	// In a login, with the time that the holder needs to finish. A node that knows the steps answers with
	// Offer in its welcome.
	Offer  uint32 = 1
	Paused uint32 = 2 // like Offer, and messages wait until Ready or Failed

	// In a ping.
	Ready    uint32 = 3 // with the time to finish
	Failed   uint32 = 4 // the id could not be opened: waiting messages get an error
	Release  uint32 = 5 // asks for Sealed, with the code for the session's end
	Move     uint32 = 6 // like Release, and a successor is likely
	Finished uint32 = 7 // the holder has done all its work

	// In a goaway, with a deadline. It follows the last message.
	Sealed uint32 = 8

	// In a pong.
	Wanted    uint32 = 9  // with the deadline of a taker
	Withdrawn uint32 = 10 // the taker has given up

	// In a ping, as the answer to Withdrawn.
	Resumed uint32 = 11 // the holder has called off its move, and takes messages again

	// In a ping, every StuckEvery.
	Stuck uint32 = 12 // a handler has been running for StuckAfter

	// In a sync that begins at the read marks, and in the marks that follow. A node offers that to a Go program
	// with keep in its welcome.
	Unread uint32 = 13

	// In a pong that overtakes messages, and only to a Go program.
	Contested uint32 = 14 // a taker waits, and a Sealed for it may come late or never

	// In a pong to a Go program, just before a message that an operator traces. The other fields describe that message.
	Traced uint32 = 20

	// In a ping with the fields of Traced: what the handler has done with the message.
	Began    uint32 = 21
	Returned uint32 = 22
	Refused  uint32 = 23
	Panicked uint32 = 24
	Skipped  uint32 = 25 // the handler was not called
)

// When and how often a holder reports Stuck.
const (
	StuckAfter = 30 * time.Second
	StuckEvery = 10 * time.Second
)

// NoLimit stands for the time of a taker that has named none. It exceeds the time of any move.
const NoLimit = time.Hour

// MaxTimeout is the longest time that a holder may take to finish.
const MaxTimeout = time.Minute

// FailureTime is how long an id whose start has failed answers its callers with an error. Those that wait
// at other nodes try again sooner than that.
const FailureTime = 100 * time.Millisecond

// Lease is how long a guest, or a holder of fenced slots, may hold its ids after a sign of life, as its node counts.
const Lease = 3 * time.Second

// Outcomes counts the messages of all ids of a program that were not handled as usual.
type Outcomes struct{ Refused, Skipped atomic.Uint64 }

// Link connects a held id with its client.
type Link struct {
	ForgetAfter atomic.Int64 // see hold.Handler. An id on demand gets it after its login

	Reason atomic.Pointer[string] // why the program gives the id up; nil: it has not said so

	// Set by package hold.
	Login     uint32 // Offer, Paused or 0
	Timeout   time.Duration
	Syncs     bool                   // Sync will follow the login
	Leaves    func() bool            // precedes each message of that sync; true: the next holder gets it and all later ones
	Context   func() context.Context // ends with the id
	Go        func(handlers func())  // runs handlers on a new goroutine
	MayBegin  func() bool            // precedes each handler, and may wait
	Sealed    func(left time.Duration)
	TakenOver func(left time.Duration) // in place of Sealed, if a takeover has sealed the session
	Wanted    func(left time.Duration)
	Withdrawn func()
	Contested func()
	Panicked  func(value any) // is called by a deferred function of the handler of messages

	Description string // goes with the login, or with Ready
	Outcomes    *Outcomes

	// Set by client.Dial, before it connects.

	// Tell sends a step. It returns false if the session has ended, or has not agreed on a handover.
	Tell func(step uint32, code wire.Code, timeout time.Duration) bool
	// Flush waits for the results of the messages sent so far, for the answers to requests, and for the read marks.
	Flush func(context.Context)
	// Waiting counts the live messages that have arrived and not begun.
	Waiting func() int
	// Sync asks for the unread stored messages: see hold.Sync. It may be called once.
	Sync func(maxAge time.Duration) error
	// Owed counts the live messages whose senders were told delivered: those that wait, and all that have begun.
	Owed func() (waiting int, begun uint64)
	// Return gives back the waiting messages whose senders wait for the handler, and lets no such message begin any
	// more. told is closed when the senders' nodes know.
	Return func() (told <-chan struct{})
	// Abort ends the session without waiting for the node.
	Abort func(wire.Code)
}
