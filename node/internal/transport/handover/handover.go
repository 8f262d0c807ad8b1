// Package handover defines how a Go program and its node agree on the orderly move of an id.
// node/hold/DESIGN.md explains the steps.
package handover

import (
	"math"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
)

// StoredSender is the name under which all instances of a program store messages.
const StoredSender = "node:all"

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

	// 13 is reserved.

	// In a pong that overtakes messages, and only to a Go program.
	Contested uint32 = 14 // a taker waits, and a Sealed for it may come late or never
	Sealing   uint32 = 15 // with the code and deadline of a Sealed that waits after a backlog

	// In a pong that overtakes messages, to a guest or a fenced slot.
	Due uint32 = 16 // asks for Move once the running handler has returned; with the time that a drain has left

	// In a ping, as the answer to Due.
	Working uint32 = 17 // Move follows later

	// In a pong to a Go program, just before a message that an operator traces. The other fields describe that message.
	Traced uint32 = 20

	// In a ping with the fields of Traced: what the handler has done with the message.
	Began    uint32 = 21
	Returned uint32 = 22
	Refused  uint32 = 23
	Panicked uint32 = 24
	Skipped  uint32 = 25 // the handler was not called

	// In a sync that begins at the read marks. Its limit is the most attempts at a message; with 0, one that fails waits
	// for the next holder. Each round of messages follows a reset frame, whose count numbers it. The node also begins
	// such rounds by itself, for the jobs of an id of a kind that has no sync. Their reset and deliver frames have this value.
	Work uint32 = 30

	// In a ping after such a sync.
	Begin uint32 = 31 // with id, at and the round in count; the result says whether that message may begin
	End   uint32 = 32 // with at, and the fields of an Ending
	Flush uint32 = 33 // with id; the result comes when the store has all outcomes

	// In a pong, once: the id has had stored messages, and has none left that it could begin.
	Rests uint32 = 34

	// In a ping of a Go program's id that gets no rounds, with at, to and seq: its handler has finished this direct message.
	Handled uint32 = 35

	// In a pong to a Go program, with id: this request is not taken yet, because its recipient has stored jobs to do.
	BehindJobs uint32 = 36

	// In a stored send: refuse the message unless its recipient is an id of a kind.
	ToKind uint32 = 37

	// In a pong to a guest, with the id of its latest Begin.
	Permit uint32 = 38 // with at: it may begin this message without asking, after those of the earlier such steps
	Revoke uint32 = 39 // it must answer with Waive
	// In a guest's ping.
	Begun uint32 = 40 // with at: in place of Begin, for the next message of its permit
	Waive uint32 = 41 // it begins no further one with that permit
)

// TextBehindJobs is the text of a Delivered result for a request that follows stored jobs, and a part of its time-out's text.
const TextBehindJobs = "it waited behind the id's stored jobs"

// NoAttemptLimit is the limit of a sync whose messages are tried until they work.
const NoAttemptLimit = math.MaxInt32

// Ending is what the step End says.
type Ending struct {
	// Code is None if the message is done, Refused if it has failed, and any other code if the handler was not called.
	Code wire.Code
	Text string // why it has failed
	// State is the frame's claim. With None, wire.MessageExpired says that the message was too old for the handler. With
	// Refused, wire.MessageFailed says that it will never work, and wire.MessageWaiting that a move has cut the attempt short.
	State string
	Pause time.Duration // before the next attempt; 0: the node decides
	// Took is the handler's time for a message that is done, which a guest reports in age_ms. The node's own measurement would
	// include the round trip. 0: not known.
	Took time.Duration
}

// MaxPause is the longest pause that a handler can ask for.
const MaxPause = 30 * 24 * time.Hour

// When and how often a holder reports Stuck.
const (
	StuckAfter = 30 * time.Second
	StuckEvery = 10 * time.Second
)

// CallTimeout is that of a Go program's call without client.WithTimeout. It outlasts the failover of a node or a guest.
const CallTimeout = 20 * time.Second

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
