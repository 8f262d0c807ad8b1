package api

import (
	"context"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/allnodes"
	"imroute/node/internal/routing/quorum"
	"imroute/raftfsm"
)

// Route looks a client up. A linearizable look-up also asks the owner whether it serves the client.
// If there is no route, Found is false, and there is no error.
func (s *Service) Route(ctx context.Context, q RouteQuery) (admin.Route, error) {
	out := admin.Route{
		Client: q.Client.ID, Tenant: q.Client.Tenant, Consistency: q.Consistency, OwnerCheck: admin.OwnerSkipped,
	}
	began := s.now()
	linearizable := q.Consistency == admin.Linearizable
	var route raftfsm.Route
	var early *earlyProbe
	if linearizable {
		early = s.probeEarly(q.Client)
		at, err := s.locate(ctx, q.Client)
		if err != nil {
			return out, err
		}
		route, out.Found, out.Index = at.Route, at.Found, at.Index
	} else {
		if err := s.caughtUp(); err != nil {
			return out, err
		}
		out.Index = s.Table.Applied()
		route, out.Found = s.Table.Lookup(q.Client)
	}
	s.describeRoute(route, &out)
	if out.Found && linearizable {
		s.checkOwner(ctx, route, early, &out)
	}
	if q.Client.User() == q.Client.ID {
		if linearizable {
			if err := s.Table.WaitApplied(ctx, out.Index); err != nil {
				return out, err
			}
		}
		out.Devices = s.devices(q.Client)
	}
	if linearizable {
		out.State = s.savedState(ctx, q.Client)
		out.Stored, out.Waiting = s.storedSession(ctx, q.Client), s.waitingMessages(ctx, q.Client)
		out.Scheduled = s.scheduledFor(ctx, q.Client)
	}
	if !out.Found && out.Stored != nil && out.Stored.Subscriptions > 0 {
		out.StoredSubscriptions = s.storedSubscriptions(ctx, q.Client)
	}
	if linearizable && !out.Found && len(out.Devices) == 0 {
		out.Incidents = s.incidents(ctx, q.Client, time.Since(began))
	}
	if q.AllNodes {
		out.Nodes = s.views(ctx, q.Client)
	}
	return out, nil
}

// Where is a linearizable look-up that asks only the leader. It lists the devices of an id that nobody holds.
func (s *Service) Where(ctx context.Context, client wire.ClientID) (admin.Route, error) {
	out := admin.Route{Client: client.ID, Tenant: client.Tenant, Consistency: admin.Linearizable, OwnerCheck: admin.OwnerSkipped}
	at, err := s.locate(ctx, client)
	if err != nil {
		return out, err
	}
	out.Found, out.Index = at.Found, at.Index
	s.describeRoute(at.Route, &out)
	if at.Devices {
		err = s.Table.WaitApplied(ctx, at.Index)
		out.Devices = s.devices(client)
	}
	return out, err
}

func (s *Service) locate(ctx context.Context, client wire.ClientID) (quorum.Location, error) {
	at, err := s.Quorum.Locate(ctx, client)
	if err != nil {
		return at, &admin.Error{
			Code: wire.Unavailable, Status: admin.StatusUnavailable, Err: err,
			Text: "without a quorum the cluster cannot determine where " + client.ID + " is",
			Hint: "`imctl cluster health` shows what is missing; --consistency local shows what this node last knew",
		}
	}
	return at, nil
}

// describeRoute adds what this node knows about the result of a look-up.
func (s *Service) describeRoute(route raftfsm.Route, out *admin.Route) {
	if leader, known := s.Store.Leader(); known { // after the answer, which may have waited for a new one
		out.Leader = s.Table.NameOf(leader)
	}
	if out.Kind = s.patternOf(wire.ClientID{Tenant: out.Tenant, ID: out.Client}); !out.Found {
		return
	}
	out.Incarnation, out.Session, out.Epoch = route.Incarnation, route.Session.String(), route.Epoch
	out.Node = s.Table.NameOf(route.Node)
	if node, ok := s.Table.Node(route.Node); ok {
		out.NodeState = node.State.String()
	}
}

func (s *Service) row(r raftfsm.Route) admin.RouteRow {
	return admin.RouteRow{
		Client: r.Client.ID, Tenant: r.Client.Tenant, Node: s.Table.NameOf(r.Node),
		Incarnation: r.Incarnation, Session: r.Session.String(), Epoch: r.Epoch,
	}
}

// devices are the routes of a user's devices, without the route of the bare user id.
func (s *Service) devices(user wire.ClientID) (out []admin.RouteRow) {
	for _, d := range s.Table.Devices(user, nil) {
		if d.ID != "" {
			out = append(out, s.row(d.Route))
		}
	}
	return out
}

// checkOwner asks the owner whether it serves the session of a route, since when and from where.
func (s *Service) checkOwner(ctx context.Context, route raftfsm.Route, early *earlyProbe, out *admin.Route) {
	reply, age, err := s.askOwner(ctx, route, early)
	switch {
	case err != nil:
		out.OwnerCheck = admin.OwnerUnreachable
		return
	case reply.Code != wire.OK:
		out.OwnerCheck = admin.OwnerDenied
		return
	}
	out.OwnerCheck, out.Addr = admin.OwnerConfirmed, reply.Addr
	out.Transport, out.Subscriptions, out.Subscribed = reply.Transport, reply.Subscriptions, reply.Subscribed
	out.Description, out.MQTT = reply.Description, connectionOf(reply.Terms)
	out.Holder, out.Slot, out.Slots = holderOf(reply.Holder), reply.Slot, uint32(reply.Slots)
	answered := s.now().Add(-age)
	out.Incidents = latest(incidentsOf(out.Node, reply.Last, answered))
	ago := func(ms uint64) time.Time {
		return answered.Add(-time.Duration(ms) * time.Millisecond).UTC().Truncate(time.Millisecond)
	}
	if reply.AgeMS > 0 { // otherwise the age is not known
		since := ago(reply.AgeMS)
		out.Since = &since
	}
	for _, m := range reply.Latest {
		out.Latest = append(out.Latest, admin.Received{From: m.From, At: ago(m.AgeMS), Size: m.Size})
	}
}

// views returns the route of a client in every node's own table.
func (s *Service) views(ctx context.Context, c wire.ClientID) []admin.RouteView {
	nodes := s.Table.Nodes()
	views, errs := askAll[admin.RouteView](ctx, s, nodes, wire.CallView, viewCall{Client: c})
	for i, err := range errs {
		if err != nil {
			views[i] = admin.RouteView{Name: nodes[i].Name, Error: err.Error()}
		}
	}
	return views
}

func (s *Service) view(_ context.Context, _ wire.NodeID, q *viewCall) (*viewReply, error) {
	v := &viewReply{admin.RouteView{Name: s.Name, Index: s.Table.Applied()}, s.remembered(q.Client)}
	if r, ok := s.Table.Lookup(q.Client); ok {
		v.Found, v.Node, v.Incarnation, v.Epoch = true, s.Table.NameOf(r.Node), r.Incarnation, r.Epoch
	}
	return v, nil
}

// Routes reads this node's own table.
func (s *Service) Routes(ctx context.Context, q admin.RouteListQuery) (admin.RoutePage, error) {
	if err := s.caughtUp(); err != nil {
		return admin.RoutePage{}, err
	}
	var node wire.NodeID
	if q.Node != "" {
		v, err := s.find(q.Node)
		if err != nil {
			return admin.RoutePage{}, err
		}
		node = v.ID
	}
	query := raftfsm.RouteQuery{Tenant: q.Tenant, Prefix: q.Prefix, Cursor: q.Cursor, Limit: q.Limit}
	if node != 0 {
		query.Filter = func(r raftfsm.Route) bool { return r.Node == node }
	}
	view := s.Table.GrabRoutes(query)
	rows, next, err := view.Routes(query)
	if err != nil {
		return admin.RoutePage{}, admin.Errorf(admin.StatusBadRequest, "cursor: %v", err).WithHint("start again without a cursor")
	}
	page := admin.RoutePage{Next: next, Index: view.Index, Stale: s.stale()}
	for _, r := range rows {
		page.Routes = append(page.Routes, s.row(r))
	}
	if q.Since {
		s.addSince(ctx, rows, page.Routes)
	}
	return page, nil
}

// addSince asks the owners of routes when the sessions began.
func (s *Service) addSince(ctx context.Context, routes []raftfsm.Route, rows []admin.RouteRow) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	now := s.now()
	for i, age := range s.Owner.Ages(ctx, routes) {
		if age > 0 {
			rows[i].Since = new(now.Add(-age).UTC().Truncate(time.Millisecond))
		}
	}
}

// stale tells how old this node's table may be. The result is nil with a lease, because the leader
// was heard recently.
func (s *Service) stale() *admin.Stale {
	if s.leaseLeft() > 0 {
		return nil
	}
	out := &admin.Stale{Node: s.Name, LeaderHeardMS: -1}
	if heard := s.Store.Stats().LastContact; heard >= 0 {
		out.LeaderHeardMS = int32(min(heard.Milliseconds(), 1<<31-1))
	}
	return out
}

// RouteStats reads this node's own table.
func (s *Service) RouteStats(context.Context) (admin.RouteStats, error) {
	st := s.Table.Stats()
	view := s.Table.Grab()
	out := admin.RouteStats{
		Routes: uint32(st.Routes), Void: uint32(st.Void), ByNode: map[string]uint32{},
		Pages: uint32(st.Pages), Bytes: uint64(st.Bytes), Index: view.Index, Stale: s.stale(),
	}
	for id, count := range view.CountByNode() {
		out.ByNode[s.Table.NameOf(id)] = uint32(count)
	}
	return out, nil
}

// CheckRoutes makes every node compare its sessions with its rows in the table. The call may be repeated.
func (s *Service) CheckRoutes(ctx context.Context, fix bool) (admin.CheckResult, error) {
	nodes := s.upNodes() // a node that is down owns nothing
	checks, errs := allnodes.Call[admin.NodeCheck](ctx, s.ask, nodes, wire.CallCheck, admin.CheckRequest{Fix: fix})
	out := admin.CheckResult{Clean: true, Nodes: checks}
	for i := range checks {
		r := &checks[i]
		if errs[i] != nil {
			*r = admin.NodeCheck{Name: nodes[i].Name, Error: errs[i].Error()}
		}
		out.Clean = out.Clean && r.Error == "" && r.More == 0 && int(r.Repaired) == len(r.Differences)
	}
	return out, nil
}

// checkHere compares this node's sessions with its routes in the table.
func (s *Service) checkHere(ctx context.Context, _ wire.NodeID, q *admin.CheckRequest) (*admin.NodeCheck, error) {
	life := s.Owner.Current()
	if life == nil {
		return nil, wire.Errorf(wire.NotReady, "this node is not up at the moment: it has no sessions")
	}
	r, err := life.Check(ctx, q.Fix)
	if err != nil {
		return nil, wire.Errorf(wire.Unavailable, "%v", err)
	}
	out := &admin.NodeCheck{
		Name: s.Name, Index: r.Index, Rows: r.Rows, Sessions: r.Holders, More: r.More, Repaired: r.Repaired,
	}
	for _, d := range r.Differences {
		kind := admin.RowWithoutSession
		if d.Holder {
			kind = admin.SessionWithoutRow
		}
		out.Differences = append(out.Differences, admin.Difference{
			Kind: kind, Client: d.Client.ID, Tenant: d.Client.Tenant, Epoch: d.Epoch, Repaired: d.Repaired,
		})
	}
	return out, nil
}

// watchBuffer is the number of events that a slow watcher may fall behind. After that, events are
// dropped.
const watchBuffer = 4096

// WatchRoutes calls emit for each change of this node's table, in order and from one goroutine. The first event is
// EventResync. If emit blocks for long, events are dropped and EventResync follows. WatchRoutes returns nil when
// ctx ends, and the error of emit if there is one.
func (s *Service) WatchRoutes(ctx context.Context, q admin.WatchQuery, emit func(admin.RouteEvent) error) error {
	sub := s.Table.SubscribeTo(func(c wire.ClientID) bool { return watches(&q, c) }, watchBuffer)
	defer sub.Close()
	if err := emit(admin.RouteEvent{Event: admin.EventResync, Index: s.Table.Applied()}); err != nil {
		return err
	}
	for {
		e, err := sub.Next(ctx)
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		if out, ok := s.event(e); ok {
			if err := emit(out); err != nil {
				return err
			}
		}
	}
}

// event translates an event of the table. The result is false for events that operators do not
// need.
func (s *Service) event(e raftfsm.Event) (admin.RouteEvent, bool) {
	out := admin.RouteEvent{Index: e.Index}
	switch e.Kind {
	case raftfsm.RouteSet, raftfsm.RouteGone:
		out.Event = admin.EventSet
		if e.Kind == raftfsm.RouteGone {
			out.Event = admin.EventGone
		}
		r := s.row(e.Route)
		out.Client, out.Tenant, out.Node = r.Client, r.Tenant, r.Node
		out.Incarnation, out.Session, out.Epoch = r.Incarnation, r.Session, r.Epoch
	case raftfsm.NodeChanged, raftfsm.NodeRemoved:
		out.Event, out.Node, out.Incarnation, out.State = admin.EventNode, e.Node.Name, e.Node.Incarnation, "removed"
		if e.Kind == raftfsm.NodeChanged {
			out.State = e.Node.State.String()
		}
	case raftfsm.Resync:
		out.Event = admin.EventResync
	default: // the event of the node already reports the end of its incarnation
		return out, false
	}
	return out, true
}

func watches(q *admin.WatchQuery, c wire.ClientID) bool {
	return (q.Tenant == nil || c.Tenant == *q.Tenant) && (q.Client == "" || c.ID == q.Client) && strings.HasPrefix(c.ID, q.Prefix)
}
