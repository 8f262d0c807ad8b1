// Package registry lists and follows the ids in a node's routing table, for the programs that use the node.
//
// It covers the default tenant, and leaves out the ids of programs themselves. It keeps no state: a follower that
// has missed events gets the whole list again. Pages and updates also travel to guests, so their keys are fixed.
package registry

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/ondemand"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
)

const (
	pageSize    = wire.MaxWatches // as many as one call to an owner may name
	eventBuffer = 4096            // events of the table by which a follower may lag
	quorumWait  = 3 * time.Second // with ownerWait, it is less than a guest waits for its answer
	ownerWait   = time.Second
)

// Entry is an id that is online.
type Entry struct {
	ID    string     `cbor:"1,keyasint"`
	Node  string     `cbor:"2,keyasint,omitempty"` // the owner's name
	Epoch wire.Epoch `cbor:"3,keyasint,omitempty"`

	// Only in a Page, and only if the owner has answered.
	Age   time.Duration   `cbor:"4,keyasint,omitempty"`
	Texts ownership.Texts `cbor:"5,keyasint,omitzero"`
}

// Query asks for a Page.
type Query struct {
	Prefix string `cbor:"1,keyasint,omitempty"`
	Cursor string `cbor:"2,keyasint,omitempty"` // Page.Next; empty: the first page
}

// Page is a part of the list.
type Page struct {
	Entries []Entry `cbor:"1,keyasint,omitempty"`
	Next    string  `cbor:"2,keyasint,omitempty"` // empty: this is the last page
}

// Update is a change, or a part of the whole list. The updates from one with First to one with Last have the whole
// list, so an id that is missing from them is gone.
type Update struct {
	Online []Entry `cbor:"1,keyasint,omitempty"`
	Gone   string  `cbor:"2,keyasint,omitempty"` // an id
	First  bool    `cbor:"3,keyasint,omitempty"`
	Last   bool    `cbor:"4,keyasint,omitempty"`
}

// Registry is safe for concurrent use. All fields are required.
type Registry struct {
	Table  *raftfsm.FSM
	Quorum *quorum.Client
	Owner  *ownership.Owner
}

// Page reads the table linearizably, and asks the owners for the details.
func (r *Registry) Page(ctx context.Context, q Query) (Page, error) {
	if err := r.refresh(ctx); err != nil {
		return Page{}, err
	}
	query := routesWith(q.Prefix)
	query.Cursor = q.Cursor
	routes, next, err := r.Table.GrabRoutes(query).Routes(query)
	if err != nil {
		return Page{}, wire.Errorf(wire.BadRequest, "%v", err)
	}
	ctx, cancel := context.WithTimeout(ctx, ownerWait)
	defer cancel()
	page := Page{Entries: r.entries(routes...), Next: next}
	for i, d := range r.Owner.Listings(ctx, routes) {
		page.Entries[i].Age, page.Entries[i].Texts = d.Age, d.Texts
	}
	return page, nil
}

// Follow emits the whole list and then each change, until ctx ends or emit fails. It begins with a linearizable
// read, so a follower that comes from another node never goes back in time.
func (r *Registry) Follow(ctx context.Context, prefix string, emit func(Update) error) error {
	if err := r.refresh(ctx); err != nil {
		return err
	}
	query := routesWith(prefix)
	events := r.Table.SubscribeTo(query.Selects, eventBuffer, raftfsm.RouteSet, raftfsm.RouteGone, raftfsm.IncarnationEnded)
	defer events.Close()
	listed, err := r.emitAll(query, emit)
	for err == nil {
		var e raftfsm.Event
		switch e, err = events.Next(ctx); {
		case err != nil:
		case e.Kind == raftfsm.Resync:
			listed, err = r.emitAll(query, emit)
		case e.Index <= listed:
		case e.Kind == raftfsm.IncarnationEnded: // its routes get no events of their own
			listed, err = r.emitAll(query, emit)
		case !query.Filter(e.Route):
		case e.Kind == raftfsm.RouteSet:
			err = emit(Update{Online: r.entries(e.Route)})
		default:
			err = emit(Update{Gone: e.Route.Client.ID})
		}
	}
	return err
}

// emitAll emits the whole list, and returns the index of the last log entry that it includes.
func (r *Registry) emitAll(query raftfsm.RouteQuery, emit func(Update) error) (uint64, error) {
	view := r.Table.GrabRoutes(query)
	for {
		routes, next, err := view.Routes(query)
		if err == nil {
			err = emit(Update{Online: r.entries(routes...), First: query.Cursor == "", Last: next == ""})
		}
		if query.Cursor = next; err != nil || next == "" {
			return view.Index, err
		}
	}
}

func (r *Registry) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, quorumWait)
	defer cancel()
	if err := r.Quorum.Refresh(ctx); err != nil {
		return wire.Errorf(wire.Unavailable, "without a quorum the cluster cannot determine which ids are online: %v", err)
	}
	return nil
}

func (r *Registry) entries(routes ...raftfsm.Route) []Entry {
	entries := make([]Entry, len(routes))
	for i, route := range routes {
		entries[i] = Entry{ID: route.Client.ID, Node: r.Table.NameOf(route.Node), Epoch: route.Epoch}
	}
	return entries
}

func routesWith(prefix string) raftfsm.RouteQuery {
	notInternal := func(r raftfsm.Route) bool { return !ondemand.IsInternal(r.Client.ID) }
	return raftfsm.RouteQuery{Tenant: new(""), Prefix: prefix, Filter: notInternal, Limit: pageSize}
}
