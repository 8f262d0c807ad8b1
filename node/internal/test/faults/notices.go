package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"imroute/node/client"
)

// awayUsers is the number of users who never connect.
const awayUsers = 8

// sendNotices is the part of a workload about webhooks. A notice is a stored message to a user who
// never connects, so the back end must receive an event for each.
func (w *Workload) sendNotices() {
	random := rand.New(rand.NewPCG(w.c.Seed, 7000))
	talking := w.conversations.talking
	for talking.Err() == nil {
		c, err := w.c.TryDial("notifier", dialWait, w.nodesFrom(random)...)
		if err != nil {
			w.rest(random, 20*time.Millisecond)
			continue
		}
		for talking.Err() == nil && random.IntN(30) > 0 {
			w.c.notify(c, random, 1+random.IntN(3), func() string { return noticeKind(random) })
			w.rest(random, 500*time.Millisecond)
		}
		closeNow(c)
	}
}

// noticeKind chooses how the back end treats an event.
func noticeKind(random *rand.Rand) string {
	switch k := random.IntN(100); {
	case k < 10:
		return textRefused
	case k < 15:
		return textStumbles
	case k < 20:
		return textFails
	}
	return textAccepted
}

// notify sends n notices at once, and waits for their results.
func (c *Cluster) notify(from *client.Client, random *rand.Rand, n int, kind func() string) {
	var results sync.WaitGroup
	for range n {
		text := fmt.Sprintf("%s %x", kind(), random.Uint64())
		to := fmt.Sprint("away", random.IntN(awayUsers))
		if treatment(text) == textFails { // the later events of its user must wait
			to = "unlucky"
		}
		results.Add(1)
		c.store(from, Stored{To: to}, text, 3*time.Second, func(m Stored) {
			defer results.Done()
			c.countChange(m)
			c.backEnd.note(func() { c.backEnd.evidence.Sent = append(c.backEnd.evidence.Sent, storedText{m, text}) })
		})
	}
	results.Wait()
}

// awaitEvents waits until the back end has the events of all notices so far.
func (b *backEnd) awaitEvents(timeout time.Duration) error {
	sent := b.snapshot().Sent
	return awaitErr(timeout, func(context.Context) error {
		e := webhookEvidence{Sent: sent, Accepted: b.snapshot().Accepted}
		if missing := e.missing(); len(missing) > 0 {
			return fmt.Errorf("the events of %d of %d messages are missing", len(missing), len(sent))
		}
		return nil
	})
}

// judgeWebhooks lets the back end catch up, and checks what it got.
func (w *Workload) judgeWebhooks(t testing.TB) []Violation {
	t.Helper()
	b := w.c.backEnd
	if b == nil {
		return nil
	}
	b.become(working)
	b.failFor(0)
	_ = b.awaitEvents(recoverWait) // the checker names what is missing
	e := b.snapshot()
	t.Logf("messages to users who are away: %d, and their events: %d", len(e.Sent), len(e.Accepted))
	return violations("webhook", checkWebhooks(&e))
}
