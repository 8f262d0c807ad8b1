package idkinds

import (
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"imroute/mesh/wire"
	"imroute/node/internal/base/idempotency"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/store"
	"imroute/raftfsm"
)

// The kind account-* would lock out a person called account-manager, and its handler would get that person's chat. So
// the first declaration of a kind is refused if a person has one of its names. Sparing the name instead would give that
// person everything that the program sends to the id.
//
// The store has no list of users, so the search reads its feed once. That may take longer than a login, so the next
// login continues the search.

// search is the position up to which no person has a name of a kind.
type search struct {
	routes     string // the cursor of the next page of online ids
	routesDone bool
	feed       store.At
}

const (
	routesPerPage = 1000
	probesAtOnce  = 32
)

// checkPersons returns a refusal if a kind is new, and a person has one of its names.
func (r *Recorder) checkPersons(ctx context.Context, kind raftfsm.IDKind) error {
	_, reserved := r.cfg.Table.IDKinds().Of(wire.ClientID{Tenant: kind.Tenant, ID: kind.Prefix})
	if reserved || r.cfg.Dev || !slices.ContainsFunc(r.cfg.Table.Nodes(), admitsClients) {
		return nil
	}
	r.mu.Lock()
	s, _ := r.searches.Get(kind.Prefix)
	r.mu.Unlock()
	err := r.searchOnline(ctx, kind, &s)
	if err == nil {
		err = r.searchFeed(ctx, kind, &s)
	}
	if ctx.Err() == nil { // a later declaration must look at who is online then
		s = search{feed: s.feed}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.searches.Put(kind.Prefix, s)
	return err
}

func admitsClients(n raftfsm.Node) bool { return n.Addrs.ClientTCP+n.Addrs.ClientWS+n.Addrs.MQTT != "" }

func errPerson(kind raftfsm.IDKind, user, sign string) error {
	return wire.Errorf(wire.Refused, "the kind %q would take over the name %.80q, %s: choose another pattern. "+
		"If the name is the program's own, run `imctl kind add '%[1]s'` first", kind.Pattern(), user, sign)
}

// wouldTake reports whether a user's name would become one of a new kind. A longer kind keeps its names.
func (r *Recorder) wouldTake(kind raftfsm.IDKind, user string) bool {
	if !strings.HasPrefix(user, kind.Prefix) {
		return false
	}
	_, reserved := r.cfg.Table.IDKinds().Of(wire.ClientID{Tenant: kind.Tenant, ID: user})
	return !reserved
}

func (r *Recorder) searchOnline(ctx context.Context, kind raftfsm.IDKind, s *search) error {
	// A query by prefix would build an index of all names, which costs more than reading them.
	taken := func(route raftfsm.Route) bool {
		return route.Client.Tenant == kind.Tenant && r.wouldTake(kind, route.Client.User())
	}
	for view := r.cfg.Table.Grab(); !s.routesDone; {
		routes, next, err := view.Routes(raftfsm.RouteQuery{Filter: taken, Cursor: s.routes, Limit: routesPerPage})
		if err != nil {
			return err
		}
		probes, ctx := errgroup.WithContext(ctx)
		probes.SetLimit(probesAtOnce)
		for _, route := range routes {
			probes.Go(func() error {
				role, err := r.cfg.Probe(ctx, route)
				if err == nil && role == wire.OfPerson {
					return errPerson(kind, route.Client.User(), "under which a person is online")
				}
				return err
			})
		}
		if err := probes.Wait(); err != nil {
			return err
		}
		s.routes, s.routesDone = next, next == ""
	}
	return nil
}

func (r *Recorder) searchFeed(ctx context.Context, kind raftfsm.IDKind, s *search) error {
	ofProgram := map[string]bool{}
	return readFeed(r.cfg.Asking(ctx), kind.Tenant, &s.feed, func(c *store.Change) (found bool, err error) {
		user := r.chatter(kind, c)
		if user == "" || ofProgram[user] {
			return false, nil
		}
		ofProgram[user], err = r.isOfProgram(ctx, wire.ClientID{Tenant: kind.Tenant, ID: user})
		if err != nil || ofProgram[user] {
			return false, err
		}
		return true, errPerson(kind, user, "which has conversations with people")
	})
}

// chatter returns a name of the kind that a message shows in a conversation with people, or "". The messages of servers
// to such a name show nothing, because they may be jobs that wait for the kind's first instance.
func (r *Recorder) chatter(kind raftfsm.IDKind, c *store.Change) string {
	from, direct := store.UserOf(c.From), c.To.Kind == wire.ToClient
	byPerson := c.Uninvited && c.Relay != wire.RelayOfDevice
	switch {
	case r.wouldTake(kind, from) && (byPerson || !direct || !r.isServer(kind, c.To.Name)):
		return from
	case byPerson && direct && r.wouldTake(kind, c.To.Name):
		return c.To.Name
	}
	return ""
}

// isServer reports whether a name is the back end's or a program's, once the kind is recorded.
func (r *Recorder) isServer(kind raftfsm.IDKind, user string) bool {
	_, reserved := r.cfg.Table.IDKinds().Of(wire.ClientID{Tenant: kind.Tenant, ID: user})
	return reserved || user == idempotency.DefaultFrom || ondemand.IsInternal(user) || strings.HasPrefix(user, kind.Prefix)
}

// isOfProgram reports whether a program holds an id, or has saved a state for it.
func (r *Recorder) isOfProgram(ctx context.Context, id wire.ClientID) (bool, error) {
	if route, held := r.cfg.Table.Lookup(id); held {
		if role, err := r.cfg.Probe(ctx, route); err != nil || role.IsProgram() {
			return err == nil, err
		}
	}
	size, err := store.IDStateSize(r.cfg.Asking(ctx), id)
	return size > 0, err
}
