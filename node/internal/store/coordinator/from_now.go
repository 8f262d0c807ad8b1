package coordinator

import (
	"context"
	"math/bits"
	"sync"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/node/internal/store"
	"imroute/node/internal/store/writerconn"
)

// A sync from now begins at the position that the node had at the login. A node that has started while the store was
// away has none. Its clients' syncs wait until the store is back, and then begin at the last change that was stored
// before their logins, by the cluster's clock.

// beginning is when a Reader was made.
type beginning struct {
	writerconn.Moment
	when          time.Duration // by clock.Now
	lacksPosition bool
}

func (k *Coordinator) beginning() beginning {
	lacksPosition := k.driver.Exists() && !k.followsStore.Load() // first, because the node may connect meanwhile
	return beginning{k.writerConn.Now(), clock.Now(), lacksPosition}
}

// FirstAfterLogin returns a position below which all changes precede the login, or 0 if the node knows none.
func (r *Reader) FirstAfterLogin() store.At {
	if r.began.lacksPosition {
		return 0
	}
	return r.began.Position() + 1
}

// seekStart gives a sync from now its position, if the node had none at the login. The caller has the turn.
func (r *Reader) seekStart() error {
	if !r.seeksStart {
		return nil
	}
	login := r.k.cfg.Clock.Now().Add(r.began.when - clock.Now())
	at, err := r.k.lastStoredBefore(login.Truncate(time.Millisecond)) // as precise as the times of changes
	if err != nil {
		return err
	}
	r.seeksStart, r.fresh, r.whole = false, false, 1
	r.mu.Lock()
	defer r.mu.Unlock()
	r.at, r.visits.had = at, at
	return nil
}

// startSearch has what the searches of lastStoredBefore have read. They all look at the same few positions, so a crowd
// costs about as many queries as one client. The zero value is ready.
type startSearch struct {
	mu    sync.Mutex
	last  store.At               // when the first search began, which was after all logins that need one
	times map[store.At]time.Time // see timeFromLocked; nil before the first search
}

// lastStoredBefore returns the position of the last change before a time, by a binary search.
func (k *Coordinator) lastStoredBefore(t time.Time) (at store.At, _ error) {
	ctx, cancel := context.WithTimeout(k.ctx, defaultTimeout)
	defer cancel()
	last, err := k.lastChange(ctx)
	if err != nil {
		return 0, notCurrent(err)
	}
	s := &k.starts
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.times == nil {
		s.last, s.times = last, map[store.At]time.Time{}
	}
	for bit := bits.Len64(uint64(s.last)) - 1; bit >= 0; bit-- {
		next := at + 1<<bit
		if next > s.last {
			continue
		}
		stored, err := k.timeFromLocked(ctx, next)
		if err != nil {
			return 0, err
		}
		if stored.Before(t) {
			at = next
		}
	}
	return at, nil
}

// timeFromLocked returns when the first change from a position on was stored. That is the zero time if it has expired,
// and the present if there is none.
func (k *Coordinator) timeFromLocked(ctx context.Context, from store.At) (time.Time, error) {
	s := &k.starts
	stored, known := s.times[from]
	for q := (store.FeedQuery{AllTenants: true, Since: from - 1, Limit: 1}); !known; {
		reply, err := k.ask(ctx, q, s.last, false)
		switch known = true; {
		case err != nil:
			return time.Time{}, err
		case len(reply.Changes) > 0:
			stored = reply.Changes[0].Time
		case reply.Expired != 0:
		case reply.More: // the feed leaves out some kinds of changes
			q.Since, known = reply.At, false
		default:
			stored = k.cfg.Clock.Now()
		}
	}
	s.times[from] = stored
	return stored, nil
}
