package persist

import (
	"context"
	"slices"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/work"
	"imroute/node/internal/routing/purge"
)

// Limits of what a WebhookReader has in memory, and of what one Next returns. The last message may exceed the bytes.
const (
	webhookQueueWaiting      = 2048
	webhookQueueWaitingBytes = 4 << 20
	webhookQueueBatchBytes   = 512 << 10
)

// WebhookReader is the front of a webhook queue's queue, and the Receiver of its session. One goroutine calls Next and Taken.
type WebhookReader struct {
	st      *Store
	session *Session // set before its Start
	lose    func()
	arrived chan struct{} // capacity 1
	drained chan struct{} // likewise

	offered int // how many of waiting the last Next has covered

	mu      sync.Mutex
	waiting []webhookCopy
	bytes   int
	last    [2]uint64 // At and Sender of the message that came last
}

type webhookCopy struct {
	message  *mqttmsg.Message // nil: it was removed meanwhile
	packetID uint16
	size     int
}

func newWebhookReader(st *Store, lose func()) *WebhookReader {
	return &WebhookReader{st: st, lose: lose, arrived: make(chan struct{}, 1), drained: make(chan struct{}, 1)}
}

// Next waits for messages, and returns up to most of those that are not Taken. It returns none when ctx has ended.
// Each call leaves out what has expired, was deleted or has become unreadable by then.
func (q *WebhookReader) Next(ctx context.Context, most int) []*mqttmsg.Message {
	for ctx.Err() == nil {
		front := q.front(most)
		if len(front) == 0 {
			select {
			case <-q.arrived:
			case <-ctx.Done():
			}
			continue
		}
		due, err := q.due(ctx, front)
		if err != nil {
			clock.Sleep(ctx, retryPause)
			continue
		}
		q.offered = len(front)
		if len(due) > 0 {
			return due
		}
		q.Taken()
	}
	return nil
}

func (q *WebhookReader) front(most int) []webhookCopy {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := 0
	for size := 0; n < min(most, len(q.waiting)) && size < webhookQueueBatchBytes; n++ {
		size += q.waiting[n].size
	}
	return slices.Clone(q.waiting[:n])
}

func (q *WebhookReader) due(ctx context.Context, front []webhookCopy) (due []*mqttmsg.Message, err error) {
	now, known := q.st.now(), memberships{}
	for _, one := range front {
		if one.message == nil || one.message.Expired(now) {
			continue
		}
		may, err := q.st.mayRead(ctx, q.session.client, one.message.Topic, known)
		if err != nil {
			return nil, err
		}
		if may && q.session.Writing(one.packetID) {
			due = append(due, one.message)
		}
	}
	return due, nil
}

// Taken deletes the messages of the last Next from the queue.
func (q *WebhookReader) Taken() {
	q.mu.Lock()
	taken := slices.Clone(q.waiting[:q.offered])
	clear(q.waiting[:q.offered])
	q.waiting, q.offered = q.waiting[q.offered:], 0
	for _, one := range taken {
		q.bytes -= one.size
	}
	q.mu.Unlock()
	for _, one := range taken {
		q.session.Acked(one.packetID)
	}
	work.Wake(q.drained)
}

// Stored takes a message once, although the queue has it for each filter that matches.
func (q *WebhookReader) Stored(m *mqttmsg.Message, _ mqttmsg.Match, packetID uint16, _ bool) bool {
	q.mu.Lock()
	id := [2]uint64{m.At, m.Sender}
	repeat, fits := id == q.last, len(q.waiting) < webhookQueueWaiting && q.bytes < webhookQueueWaitingBytes
	if fits && !repeat {
		q.waiting, q.bytes, q.last = append(q.waiting, webhookCopy{m, packetID, m.Size()}), q.bytes+m.Size(), id
	}
	q.mu.Unlock()
	if repeat {
		q.session.Acked(packetID)
	}
	work.Wake(q.arrived)
	return fits || repeat
}

func (q *WebhookReader) Withdraw(gone *purge.Set) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, one := range q.waiting {
		q.waiting[i].message = purge.Current(gone, q.session.client, one.message)
	}
}

// Released is never needed, because a webhook queue subscribes with QoS 1.
func (q *WebhookReader) Released(packetID uint16) bool {
	q.session.Acked(packetID)
	return true
}

func (q *WebhookReader) Withholds(*mqttmsg.Message) bool { return false }
func (q *WebhookReader) Drained() <-chan struct{}        { return q.drained }
func (q *WebhookReader) Lost(*wire.Error)                { q.lose() }
