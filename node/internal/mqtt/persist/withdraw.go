package persist

import (
	"context"
	"maps"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/routing/purge"
	"imroute/node/internal/store/mqttstate"
)

// Withdraw takes removed texts out of the parts of queues that are on their way to the Receivers. When
// it returns, no Receiver gets one any more.
func (st *Store) Withdraw(gone *purge.Set) {
	st.withdrawals.Add(1)
	st.mu.Lock()
	sessions := slices.Collect(maps.Values(st.sessions))
	others := slices.Collect(maps.Keys(st.watchers))
	st.mu.Unlock()
	for _, w := range others {
		w.Withdraw(gone)
	}
	for _, s := range sessions {
		s.behind.withdraw(gone)
		s.handing.Lock()
		s.mu.Lock()
		if s.fetching {
			s.withdrawn = append(s.withdrawn, gone)
		}
		s.mu.Unlock()
		s.handing.Unlock()
	}
}

// Watch makes Withdraw include w, whose messages belong to no session, until stop is called.
func (st *Store) Watch(w purge.Withdrawer) (stop func()) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.watchers == nil {
		st.watchers = map[purge.Withdrawer]struct{}{}
	}
	st.watchers[w] = struct{}{}
	return func() {
		st.mu.Lock()
		defer st.mu.Unlock()
		delete(st.watchers, w)
	}
}

func (b *behind) withdraw(gone *purge.Set) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, h := range b.held {
		gone.WithdrawFrom(h.Live)
	}
}

// dropWithdrawn applies the removals since the list was read. The caller holds handing.
func (s *Session) dropWithdrawn(list []delivery) {
	s.mu.Lock()
	sets := s.withdrawn
	s.withdrawn = nil
	s.mu.Unlock()
	for _, gone := range sets {
		for i := range list {
			list[i].message = purge.Current(gone, s.client, list[i].message)
		}
	}
}

// interrupted is a Purge that has failed halfway.
type interrupted struct {
	search *mqttstate.Search
	until  time.Duration // a later call begins anew, because the user may have published more
}

const resumeWithin = 5 * time.Minute

// Purge deletes what a user has published from all queues, and the user's retained messages. After an
// error, a call at the same node goes on where this one stopped.
func (st *Store) Purge(ctx context.Context, user wire.ClientID) error {
	if !st.cfg.Coordinator.Stores() {
		return nil
	}
	search := &mqttstate.Search{Tenant: user.Tenant, User: user.ID}
	st.mu.Lock()
	if earlier, known := st.purges.Get(user); known && clock.Now() < earlier.until {
		search = earlier.search
		st.purges.Put(user, interrupted{})
	}
	st.mu.Unlock()
	for search != nil {
		r, err := st.ask(ctx, &question{Search: search})
		if err == nil && len(r.Search.Purge.Messages) > 0 {
			_, err = st.do(ctx, user, &mqttstate.Command{Purge: &r.Search.Purge})
		}
		if err != nil {
			st.mu.Lock()
			st.purges.Put(user, interrupted{search, clock.Now() + resumeWithin})
			st.mu.Unlock()
			return err
		}
		search = r.Search.Next
	}
	return nil
}
