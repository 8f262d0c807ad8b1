package client

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
)

const (
	// maxUnmarked is how far the handler may be ahead of the read marks, and so the most that a crash repeats.
	maxUnmarked = 1000
	// markRetry is the pause after the store has failed to take a mark.
	markRetry = 250 * time.Millisecond
)

// marks stores the read marks of the messages that are done. One batch is on its way at a time, and the next one
// collects what is done meanwhile. Guarded by Client.mu.
//
// Only consecutive messages of one conversation share a mark, and the store takes the marks in their order. So
// wherever a crash cuts a batch, the next holder repeats the last messages without a gap between them. With one
// mark for each conversation, it could repeat an older message and not a later one from another sender.
type marks struct {
	c        *Client
	runs     []run // the first ones are the batch
	batch    int   // its length; 0: none is on its way or waits for a retry
	open     int   // marks of the batch without a result
	failed   bool  // one of them must be repeated
	unmarked int   // messages in runs
}

// run stands for consecutive messages of one conversation.
type run struct {
	with     Address
	last     uint64
	messages int
}

// add notes that a message is done. It returns false if the handler is too far ahead: call wait then.
func (k *marks) add(with Address, seq uint64) (room bool) {
	c := k.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := len(k.runs); n == k.batch || k.runs[n-1].with != with {
		k.runs = append(k.runs, run{with: with})
	}
	r := &k.runs[len(k.runs)-1]
	r.last, r.messages = max(r.last, seq), r.messages+1
	if k.unmarked++; k.batch == 0 {
		k.sendLocked()
	}
	return k.unmarked < maxUnmarked
}

// wait returns when the handler may go on, or when ctx or the Client has ended.
func (k *marks) wait(ctx context.Context) {
	c := k.c
	c.mu.Lock()
	defer c.mu.Unlock()
	for k.unmarked >= maxUnmarked && c.ended == nil && ctx.Err() == nil {
		if c.room == nil {
			c.room = make(chan struct{})
		}
		freed := c.room
		c.mu.Unlock()
		select {
		case <-freed:
		case <-ctx.Done():
		}
		c.mu.Lock()
	}
}

func (k *marks) sendLocked() {
	c := k.c
	k.batch, k.open, k.failed = len(k.runs), len(k.runs), false
	if c.cur == nil || c.ended != nil {
		return
	}
	for _, r := range k.runs {
		f := wire.Frame{Type: wire.TypeMark, Kind: r.with.kind, To: r.with.to, Seq: r.last, Handover: handover.Unread}
		c.controlLocked(c.cur, f, k.answeredLocked)
	}
}

// answeredLocked takes the result of a mark, or nil if the session has ended.
func (k *marks) answeredLocked(result *wire.Frame) {
	if result == nil {
		return
	}
	// Forbidden means that the user is no longer in the conversation.
	k.failed = k.failed || result.Code != wire.OK && result.Code != wire.Forbidden
	if k.open--; k.open > 0 {
		return
	}
	if k.failed {
		time.AfterFunc(markRetry, k.retry)
		return
	}
	for _, r := range k.runs[:k.batch] {
		k.unmarked -= r.messages
	}
	k.runs = append([]run(nil), k.runs[k.batch:]...) // an idle id keeps no memory
	k.sendLocked()
	k.c.freedLocked()
}

func (k *marks) retry() {
	k.c.mu.Lock()
	defer k.c.mu.Unlock()
	k.sendLocked()
}

// awaitsMarksLocked reports whether a message is done and not yet marked.
func (c *Client) awaitsMarksLocked() bool {
	u := c.unread.Load()
	return u != nil && u.marks.unmarked > 0
}
