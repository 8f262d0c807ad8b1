package coordinator

import (
	"context"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/internal/store"
	"imroute/node/internal/store/mqttstate"
)

// The store answers for every membership of a user. This file leaves out the self-made ones whose grant has ended.

// consentsAtOnce bounds the questions to the join hook for one session, one call of a back end, or one request to the webhook.
const consentsAtOnce = 16

// selfMadeGroups has the groups in which a session's user has a self-made membership. The zero value is ready.
// Take mu last.
type selfMadeGroups struct {
	mu        sync.Mutex
	consented map[string]bool // true: the join hook has allowed it to this session
	joins     uint64          // of clients, that the reader has been offered
}

func (s *selfMadeGroups) get(group string) (consented, isSelfMade bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	consented, isSelfMade = s.consented[group]
	return consented, isSelfMade
}

func (s *selfMadeGroups) withoutConsent() (groups []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for group, consented := range s.consented {
		if !consented {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return groups
}

func (s *selfMadeGroups) joinsSoFar() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.joins
}

// replace takes the groups from a read that began after so many joins. It keeps the former ones if the read may lack one.
func (s *selfMadeGroups) replace(groups []string, joins uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if joins == s.joins {
		maps.DeleteFunc(s.consented, func(group string, _ bool) bool { return !slices.Contains(groups, group) })
	}
	for _, group := range groups {
		s.addLocked(group, false)
	}
}

// joined records a client's join, and returns the number of groups.
func (s *selfMadeGroups) joined(group string, consented bool) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.joins++
	s.addLocked(group, consented)
	return len(s.consented)
}

// takenOver records the back end's join, and reports whether the membership was self-made.
func (s *selfMadeGroups) takenOver(group string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, wasSelfMade := s.consented[group]
	delete(s.consented, group)
	return wasSelfMade
}

func (s *selfMadeGroups) consent(group string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, isSelfMade := s.consented[group]; isSelfMade {
		s.consented[group] = true
	}
}

func (s *selfMadeGroups) addLocked(group string, consented bool) {
	if s.consented == nil {
		s.consented = map[string]bool{}
	}
	s.consented[group] = s.consented[group] || consented
}

// counts reports whether the user's membership in a group counts for this session, if there is one.
func (r *Reader) counts(group string) bool {
	consented, isSelfMade := r.selfMade.get(group)
	return !isSelfMade || r.groups.CountsSelfMade(group, consented)
}

// mayRead reports whether the session gets what the store has for its user in a group.
func (r *Reader) mayRead(group string) bool { return r.groups.MayRead(group) && r.counts(group) }

// followIfItCounts checks twice. A fence first changes the group's access and then lists its sessions, so either
// the fence finds this session, or the second check finds the new access.
func (r *Reader) followIfItCounts(group string) {
	if !r.counts(group) {
		return
	}
	r.groups.Follow(r.group(group))
	if !r.counts(group) {
		r.groups.Unfollow(r.group(group))
	}
}

// recordJoin notes who has made a Join of the user. It returns true if the session must ask the store again: to get
// the join hook's consent, or because the back end has taken over a membership.
func (r *Reader) recordJoin(c *store.Change) (mustAsk bool) {
	if c.Sender == 0 { // a back end
		return r.selfMade.takenOver(c.To.Name)
	}
	known := r.selfMade.joined(c.To.Name, c.Sender == r.sender)
	return !r.counts(c.To.Name) || known > 2*wire.MaxGroups // a review drops the groups that the user has left
}

// reviewSelfMade finds out which of the user's memberships are self-made, and calls askConsents. It must precede a query
// about the user's groups: a leave deletes the mark, so a later review could take the membership in the reply for the back
// end's. A session that keeps up with its sync needs no read, because it is offered every join.
func (r *Reader) reviewSelfMade(only string) error {
	if r.keepsUp() {
		return r.askConsents(only)
	}
	ctx, done, err := r.k.admit(r.k.admission.queries)
	if err != nil {
		return err
	}
	joins, id := r.selfMade.joinsSoFar(), r.s.Client()
	groups, err := store.SelfMadeGroups(func(q store.Query) (store.Reply, error) { return r.k.read(ctx, q) }, id.Tenant, id.User())
	done()
	if err != nil {
		return err
	}
	r.selfMade.replace(groups, joins)
	return r.askConsents(only)
}

func (r *Reader) keepsUp() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.synced.Load() && !r.behind
}

// askConsents asks the join hook about the self-made memberships that it has not allowed to this session. With only, it asks
// just about that group. It fails if the hook does, because the device's position must not pass messages that may be for it.
func (r *Reader) askConsents(only string) error {
	groups := slices.DeleteFunc(r.selfMade.withoutConsent(), func(group string) bool {
		return only != "" && group != only || !r.groups.NeedsConsent(group)
	})
	var asking errgroup.Group
	for some := range slices.Chunk(groups, consentsAtOnce) {
		for _, group := range some {
			asking.Go(func() error {
				why := r.groups.AskConsent(r.k.ctx, group)
				if why == nil {
					r.selfMade.consent(group)
				} else if why.Code != wire.Forbidden {
					return wire.Errorf(wire.Unavailable, "%s", why.Text)
				}
				return nil
			})
		}
		if err := asking.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// SelfMadeIn reports for each row of the reply to a RosterQuery whether that membership is self-made.
func (k *Coordinator) SelfMadeIn(ctx context.Context, q store.RosterQuery, reply *store.Reply) ([]bool, error) {
	memberships := make([]mqttstate.Membership, len(reply.Roster))
	for i, m := range reply.Roster {
		memberships[i] = mqttstate.Membership{Tenant: q.Tenant, Group: q.Group, User: m.User}
	}
	return store.AreSelfMade(k.askingAfter(ctx, reply.At), memberships)
}

// withoutLapsed returns the rows of such a reply without the memberships that count for no session.
func (k *Coordinator) withoutLapsed(ctx context.Context, q store.RosterQuery, reply *store.Reply) (rows []store.RosterRow, _ error) {
	if !k.rules().ForMembersOnly(q.Tenant, q.Group) {
		return reply.Roster, nil
	}
	selfMade, err := k.SelfMadeIn(ctx, q, reply)
	for i, m := range reply.Roster {
		if !selfMade[i] {
			rows = append(rows, m)
		}
	}
	return rows, err
}
