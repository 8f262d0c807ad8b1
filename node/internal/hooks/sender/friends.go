package sender

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/webhook"
)

// Friends asks a back end for the friends of a client. It is a source for the node's list
// "friends". Several goroutines may use it.
type Friends struct {
	asker *Asker
	ttl   time.Duration // how long an answer is reused
	max   int           // bytes of lists

	failing  atomic.Bool
	failures atomic.Uint64

	mu    sync.Mutex
	lists map[wire.ClientID]friendList
	size  int // bytes of lists
}

type friendList struct {
	ids   []string // never changes
	until time.Time
}

// NewFriends is NewAsker for friends. An answer is reused for a time of ttl. 0: 30 s.
func NewFriends(url, secret string, ttl time.Duration) (*Friends, error) {
	return Options{}.NewFriends(url, secret, ttl)
}

// Friends returns the ids that the back end names for a client. An answer 404 with a reason means
// none. The slice must not be changed.
func (f *Friends) Friends(ctx context.Context, client wire.ClientID) ([]string, error) {
	if ids, ok := f.kept(client); ok {
		return ids, nil
	}
	var friends []string // nil: no answer
	err := f.asker.Ask(ctx, struct {
		Of webhook.Login `json:"friends_of"`
	}{webhook.Login{Client: client.ID, Tenant: client.Tenant, User: client.User()}}, func(name string, value json.RawMessage) (err error) {
		if name != "friends" {
			return unknown(name, `{"friends":[…]}`)
		}
		if friends, err = wire.Strings(value); err != nil {
			return errors.New("friends must be a list of client ids, each a string")
		}
		return nil
	})
	if err != nil && wire.ErrorOf(err, wire.None).Code == wire.Overloaded {
		return nil, fmt.Errorf("the back end that knows friend lists was not asked: %w", err)
	}
	denied, _ := errors.AsType[*Denied](err)
	failed := denied == nil && (err != nil || friends == nil)
	f.failing.Store(failed)
	if failed {
		f.failures.Add(1)
	}
	switch {
	case denied != nil && denied.Status == http.StatusNotFound:
		friends = []string{}
	case denied != nil:
		return nil, fmt.Errorf("it refuses: %w", denied)
	case err != nil:
		return nil, fmt.Errorf("no answer from the back end that knows friend lists: %w", err)
	case friends == nil:
		return nil, errors.New(`the back end's answer has no "friends"`)
	}
	ids := friends[:min(len(friends), wire.MaxWatches)]
	f.keep(client, ids)
	return ids, nil
}

// State returns how long the last request took, as Asker.Took does, whether it had no usable
// answer, and how many requests had none.
func (f *Friends) State() (took time.Duration, failing bool, failures uint64) {
	return f.asker.Took(), f.failing.Load(), f.failures.Load()
}

func (f *Friends) kept(of wire.ClientID) ([]string, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	l, ok := f.lists[of]
	return l.ids, ok && time.Now().Before(l.until)
}

// keep stores an answer. When the store is full, it starts again: answers are reused for a short
// time only.
func (f *Friends) keep(of wire.ClientID, ids []string) {
	size := 200 + len(of.ID) + len(of.Tenant)
	for _, id := range ids {
		size += 16 + len(id)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.size += size; f.size > f.max {
		clear(f.lists)
		f.size = size
	}
	f.lists[of] = friendList{ids, time.Now().Add(f.ttl)}
}

// Close closes idle connections.
func (f *Friends) Close() {
	if f != nil {
		f.asker.Close()
	}
}
