package chattest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/client"
	"imroute/testdata/kit/wait"
)

func TestRecount(t *testing.T) {
	inEachStore(t, 2, nil, stories{
		"follows a recall":          recountFollowsARecall,
		"stays right among changes": recountAmongChanges,
	})
}

// counter keeps the unread count of one conversation from heads and messages, and never asks for it.
type counter struct {
	*client.Client
	mu          sync.Mutex
	last        uint64
	unread      int
	news        []string
	staleCounts int // heads that lacked a message which had come before them
}

func (w *world) counter(name string, recount bool) *counter {
	c := &counter{}
	var err error
	c.Client, err = client.Dial(w.ctx(), client.Config{
		Addrs: []string{w.Nodes[1].Addrs().ClientTCP}, Tenant: w.tenant, Client: name, Timeout: wire.MaxTimeout,
		Sync: &client.Sync{Recount: recount, OnChange: c.changed}, OnMessage: c.got,
	})
	w.check(err)
	w.t.Cleanup(func() { _ = c.Close(context.Background()) })
	_, err = c.Conversations(w.ctx(), client.ListPage{}) // it follows the sync
	w.check(err)
	return c
}

func (c *counter) got(m client.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m.Seq > c.last {
		c.last = m.Seq
		c.unread++
	}
}

func (c *counter) changed(change client.Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if change.Recalled != nil {
		c.news = append(c.news, fmt.Sprint("recall ", change.Recalled.Seq))
	} else if h := change.Conversation; h != nil {
		if h.Last < c.last {
			c.staleCounts++
		}
		c.last, c.unread = h.Last, h.Unread
		c.news = append(c.news, fmt.Sprint("unread ", h.Unread))
	}
}

func (c *counter) awaitNews(w *world, want string) {
	w.t.Helper()
	wait.For(w.t, want, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if got := strings.Join(c.news, ", "); got != want {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
}

func recountFollowsARecall(w *world) {
	ann := w.device("ann")
	read, unread := ann.say("bob", "read"), ann.say("bob", "unread")
	ann.say("bob", "stays")
	asks, silent := w.counter("bob/phone", true), w.counter("bob/desk", false)
	w.check(asks.MarkRead(w.ctx(), address("ann"), read))

	w.check(ann.Recall(w.ctx(), address("bob"), read))
	asks.awaitNews(w, "unread 3, recall 1, unread 2")
	w.check(ann.Recall(w.ctx(), address("bob"), unread))
	asks.awaitNews(w, "unread 3, recall 1, unread 2, recall 2, unread 1")
	silent.awaitNews(w, "unread 3, recall 1, recall 2")
}

func recountAmongChanges(w *world) {
	const senders, each = 3, 20
	w.addMembers("club", "ann", "bob")
	ann, bob := w.device("ann"), w.counter("bob", true)
	var group sync.WaitGroup
	for range senders {
		group.Go(func() {
			for i := range each {
				sent, err := ann.SendTo(w.ctx(), address("#club"), []byte("hi"), client.Keep())
				if err == nil && i%2 == 0 {
					err = ann.Recall(w.ctx(), address("#club"), sent.Seq)
				}
				if err != nil {
					w.t.Error(err)
				}
			}
		})
	}
	group.Wait()
	wait.For(w.t, "the count of the messages that are left", func() error {
		bob.mu.Lock()
		defer bob.mu.Unlock()
		if bob.last != senders*each || bob.unread != senders*each/2 || bob.staleCounts > 0 {
			return fmt.Errorf("%d of %d are unread, after %d stale counts", bob.unread, bob.last, bob.staleCounts)
		}
		return nil
	})
}
