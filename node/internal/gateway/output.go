package gateway

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/transport"
)

// A session gets its output, its protocol and its role when it is made, and never changes them. The queues, the
// checks of the lease and the fence are the same code for all sessions.
//
//	session                    output   protocol
//	a connection with frames   *socket  *native
//	a slot                     *slot    *native
//	a connection with MQTT     *spoken  *spoken

// output is the way from a session's queues to its client. It reserves room for messages, wakes a writer, and takes
// what that writer writes next. Methods that end in Locked need Session.mu.
//
// No method takes an *offer, because that would move each offer to the heap.
type output interface {
	// takePlace reports whether the limit of sessions allows this one.
	takePlace() bool
	// hasRoomLocked reports whether the limits that the session shares with others allow another message.
	hasRoomLocked(stored bool) bool
	// burstRoomLocked returns the bytes by which a long queue may exceed its limit.
	burstRoomLocked() int
	// borrowLocked precedes a loan from the gateway's reserve.
	borrowLocked()
	// reserveLocked counts an admitted message. shared is nil if only this session has its bytes.
	reserveLocked(size int, shared *wire.Shared)
	// recountLocked follows when the queue of messages has become shorter, or that of answers has changed.
	recountLocked()
	// chunkFor returns the chunk of q to which a frame of this size is to be appended.
	chunkFor(q *queue, size int) *chunk
	// answerAtOnceLocked reports whether it has queued a control frame outside outbox.ctl. It may change f.
	answerAtOnceLocked(f *wire.Frame) bool
	// answersOvertake reports whether the answer to a request goes ahead of the messages that wait.
	answersOvertake() bool

	// wakeLocked makes a writer take what can be written, or fences a session that is closing.
	wakeLocked()
	// wakeTogetherLocked is for a frame that other sessions are likely to get too. cork may be nil.
	wakeTogetherLocked(cork *ownership.Cork)
	// unlockAndWrite wakes and releases Session.mu. The caller may become the writer for one write. With messages it
	// must hold no other lock, because receipts are given.
	unlockAndWrite(what load)

	// release implements replay.Queue. It may wait for other sessions.
	release(missed []*ownership.Multicast, gap bool) (taken bool)

	// hasMessagesLocked reports whether takeLocked has anything to look at.
	hasMessagesLocked() bool
	// takeLocked returns the next chunk of messages, without those that have expired, or nil.
	takeLocked() (*chunk, []receipt)
	// beginWriteLocked precedes the write of a chunk. left is the rest of the lease, or 0 if none is needed.
	beginWriteLocked(c *chunk, left time.Duration)
	// encode gives a chunk that was taken its final bytes.
	encode(c *chunk, epoch wire.Epoch)

	// deadlineLocked returns when an open session must check its line next.
	deadlineLocked() time.Duration
	// checkLineLocked returns why the session ends for want of progress, or None.
	checkLineLocked(now time.Duration) (code wire.Code, text string)
	// needsTimerLocked reports whether the session's own timer must fire for a deadline.
	needsTimerLocked(at time.Duration) bool

	// dropLocked reports the messages of a closing session that wait outside outbox.dlv.
	dropLocked(due []receipt) []receipt
	// beforeFence follows the last receipt. It returns when nobody works for the session any more.
	beforeFence()
	// hangUp follows the fence. It tells the client why the session has ended, and frees the transport.
	hangUp()
}

// protocol is what a session speaks with its client: imroute's frames, or the packets of a transport.Protocol.
type protocol interface {
	// foreign returns nil for frames.
	foreign() transport.Protocol

	// recognise finds out which client logs in, and what it may do.
	recognise(login *wire.Frame) *wire.Error
	// claimed returns whom a refused login has named.
	claimed(login *wire.Frame) wire.ClientID
	// welcome opens the session when the registration holds, perhaps twice. start follows once Backend.Login has returned.
	welcome(epoch wire.Epoch)
	start(ctx context.Context) *wire.Error
	// read is the read goroutine after the login.
	read()
	// end follows the fence.
	end()

	// These implement the methods of Session that have the same names.
	control(f *wire.Frame) bool
	presence(f *wire.Frame) bool
	deliver(m *wire.Forward, to ownership.Receipt, cork *ownership.Cork) (_ wire.Code, text string)
	deliverMulticast(c *ownership.Multicast, cork *ownership.Cork) wire.Code
	queue(f *wire.Frame) wire.Code
	queueCorked(f *wire.Shared, cork *ownership.Cork) wire.Code
	queueStored(c *ownership.Multicast, cork *ownership.Cork) wire.Code

	// withdrawLocked takes removed texts out of the messages that wait.
	withdrawLocked(gone *purge.Set) []receipt
	// nextExpiresLocked reports whether the next message to be written has a deadline.
	nextExpiresLocked() bool
	// messageIDs names the messages of a chunk for the journal.
	messageIDs(c *chunk) []wire.MessageID
}
