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
func (o *Ops) Route(ctx context.Context, q RouteQuery) (admin.Route, error) {
	out := admin.Route{
		Client: q.Client.ID, Tenant: q.Client.Tenant, Consistency: q.Consistency, OwnerCheck: admin.OwnerSkipped,
	}
	began := o.now()
	linearizable := q.Consistency == admin.Linearizable
	var route raftfsm.Route
	var early *earlyProbe
	if linearizable {
		early = o.probeEarly(q.Client)
		at, err := o.locate(ctx, q.Client)
		if err != nil {
			return out, err
		}
		route, out.Found, out.Index = at.Route, at.Found, at.Index
	} else {
		if err := o.caughtUp(); err != nil {
			return out, err
		}
		out.Index = o.Table.Applied()
		route, out.Found = o.Table.Lookup(q.Client)
	}
	o.describeRoute(route, &out)
	if out.Found && linearizable {
		o.checkOwner(ctx, route, early, &out)
	}
	if q.Client.User() == q.Client.ID {
		if linearizable {
			if err := o.Table.WaitApplied(ctx, out.Index); err != nil {
				return out, err
			}
		}
		out.Devices = o.devices(q.Client)
	}
	if linearizable {
		out.Stored, out.Waiting = o.storedSession(ctx, q.Client), o.waitingMessages(ctx, q.Client)
	}
	if !out.Found && out.Stored != nil && out.Stored.Subscriptions > 0 {
		out.StoredSubscriptions = o.storedSubscriptions(ctx, q.Client)
	}
	if linearizable && !out.Found && len(out.Devices) == 0 {
		out.Incidents = o.incidents(ctx, q.Client, time.Since(began))
	}
	if q.AllNodes {
		out.Nodes = o.views(ctx, q.Client)
	}
	return out, nil
}

// Where is a linearizable look-up that asks only the leader. It lists the devices of an id that nobody holds.
func (o *Ops) Where(ctx context.Context, client wire.ClientID) (admin.Route, error) {
	out := admin.Route{Client: client.ID, Tenant: client.Tenant, Consistency: admin.Linearizable, OwnerCheck: admin.OwnerSkipped}
	at, err := o.locate(ctx, client)
	if err != nil {
		return out, err
	}
	out.Found, out.Index = at.Found, at.Index
	o.describeRoute(at.Route, &out)
	if at.Devices {
		err = o.Table.WaitApplied(ctx, at.Index)
		out.Devices = o.devices(client)
	}
	return out, err
}

func (o *Ops) locate(ctx context.Context, client wire.ClientID) (quorum.Location, error) {
	at, err := o.Quorum.Locate(ctx, client)
	if err != nil {
		return at, &admin.Error{
			Code: wire.Unavailable, Status: admin.StatusUnavailable, Err: err,
			Text: "without a quorum nobody can say where " + client.ID + " is",
			Hint: "`imctl cluster health` says what is missing; --consistency local shows what this node last knew",
		}
	}
	return at, nil
}

// describeRoute adds what this node knows about the result of a look-up.
func (o *Ops) describeRoute(route raftfsm.Route, out *admin.Route) {
	if leader, known := o.Store.Leader(); known { // after the answer, which may have waited for a new one
		out.Leader = o.Table.NameOf(leader)
	}
	if !out.Found {
		return
	}
	out.Incarnation, out.Session, out.Epoch = route.Incarnation, route.Session.String(), route.Epoch
	out.Node = o.Table.NameOf(route.Node)
	if node, ok := o.Table.Node(route.Node); ok {
		out.NodeState = node.State.String()
	}
}

func (o *Ops) row(r raftfsm.Route) admin.RouteRow {
	return admin.RouteRow{
		Client: r.Client.ID, Tenant: r.Client.Tenant, Node: o.Table.NameOf(r.Node),
		Incarnation: r.Incarnation, Session: r.Session.String(), Epoch: r.Epoch,
	}
}

// devices are the routes of a user's devices, without the route of the bare user id.
func (o *Ops) devices(user wire.ClientID) (out []admin.RouteRow) {
	for _, d := range o.Table.Devices(user, nil) {
		if d.ID != "" {
			out = append(out, o.row(d.Route))
		}
	}
	return out
}

// checkOwner asks the owner whether it serves the session of a route, since when and from where.
func (o *Ops) checkOwner(ctx context.Context, route raftfsm.Route, early *earlyProbe, out *admin.Route) {
	reply, age, err := o.askOwner(ctx, route, early)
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
	answered := o.now().Add(-age)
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
func (o *Ops) views(ctx context.Context, c wire.ClientID) []admin.RouteView {
	nodes := o.Table.Nodes()
	views, errs := askAll[admin.RouteView](ctx, o, nodes, wire.CallView, viewCall{Client: c})
	for i, err := range errs {
		if err != nil {
			views[i] = admin.RouteView{Name: nodes[i].Name, Error: err.Error()}
		}
	}
	return views
}

func (o *Ops) view(_ context.Context, _ wire.NodeID, q *viewCall) (*viewReply, error) {
	v := &viewReply{admin.RouteView{Name: o.Name, Index: o.Table.Applied()}, o.remembered(q.Client)}
	if r, ok := o.Table.Lookup(q.Client); ok {
		v.Found, v.Node, v.Incarnation, v.Epoch = true, o.Table.NameOf(r.Node), r.Incarnation, r.Epoch
	}
	return v, nil
}

func (o *Ops) Routes(ctx context.Context, q admin.RouteListQuery) (admin.RoutePage, error) {
	if err := o.caughtUp(); err != nil {
		return admin.RoutePage{}, err
	}
	var node wire.NodeID
	if q.Node != "" {
		v, err := o.find(q.Node)
		if err != nil {
			return admin.RoutePage{}, err
		}
		node = v.ID
	}
	view := o.Table.Grab()
	rows, next, err := view.Routes(q.Cursor, q.Limit, func(r raftfsm.Route) bool {
		return (node == 0 || r.Node == node) && (q.Tenant == nil || r.Client.Tenant == *q.Tenant) &&
			strings.HasPrefix(r.Client.ID, q.Prefix)
	})
	if err != nil {
		return admin.RoutePage{}, admin.Errorf(admin.StatusBadRequest, "cursor: %v", err).WithHint("start again without a cursor")
	}
	page := admin.RoutePage{Next: next, Index: view.Index, Stale: o.stale()}
	for _, r := range rows {
		page.Routes = append(page.Routes, o.row(r))
	}
	if q.Since {
		o.addSince(ctx, rows, page.Routes)
	}
	return page, nil
}

// addSince asks the owners of routes when the sessions began.
func (o *Ops) addSince(ctx context.Context, routes []raftfsm.Route, rows []admin.RouteRow) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	now := o.now()
	for i, age := range o.Owner.Ages(ctx, routes) {
		if age > 0 {
			rows[i].Since = new(now.Add(-age).UTC().Truncate(time.Millisecond))
		}
	}
}

// stale tells how old this node's table may be. The result is nil with a lease, because the leader
// was heard recently.
func (o *Ops) stale() *admin.Stale {
	if o.leaseLeft() > 0 {
		return nil
	}
	s := &admin.Stale{Node: o.Name, LeaderHeardMS: -1}
	if heard := o.Store.Stats().LastContact; heard >= 0 {
		s.LeaderHeardMS = int32(min(heard.Milliseconds(), 1<<31-1))
	}
	return s
}

func (o *Ops) RouteStats(context.Context) (admin.RouteStats, error) {
	st := o.Table.Stats()
	view := o.Table.Grab()
	out := admin.RouteStats{
		Routes: uint32(st.Routes), Void: uint32(st.Void), ByNode: map[string]uint32{},
		Pages: uint32(st.Pages), Bytes: uint64(st.Bytes), Index: view.Index, Stale: o.stale(),
	}
	for id, count := range view.CountByNode() {
		out.ByNode[o.Table.NameOf(id)] = uint32(count)
	}
	return out, nil
}

func (o *Ops) CheckRoutes(ctx context.Context, fix bool) (admin.CheckResult, error) {
	nodes := o.upNodes() // a node that is down owns nothing
	checks, errs := allnodes.Call[admin.NodeCheck](ctx, o.ask, nodes, wire.CallCheck, admin.CheckRequest{Fix: fix})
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
func (o *Ops) checkHere(ctx context.Context, _ wire.NodeID, q *admin.CheckRequest) (*admin.NodeCheck, error) {
	life := o.Owner.Current()
	if life == nil {
		return nil, wire.Errorf(wire.NotReady, "this node is not up at the moment: it has no sessions")
	}
	r, err := life.Check(ctx, q.Fix)
	if err != nil {
		return nil, wire.Errorf(wire.Unavailable, "%v", err)
	}
	out := &admin.NodeCheck{
		Name: o.Name, Index: r.Index, Rows: r.Rows, Sessions: r.Holders, More: r.More, Repaired: r.Repaired,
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

func (o *Ops) WatchRoutes(ctx context.Context, q admin.WatchQuery, emit func(admin.RouteEvent) error) error {
	sub := o.Table.Subscribe(watchBuffer)
	defer sub.Close()
	if err := emit(admin.RouteEvent{Event: admin.EventResync, Index: o.Table.Applied()}); err != nil {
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
		if out, ok := o.event(e); ok && passes(q, &out) {
			if err := emit(out); err != nil {
				return err
			}
		}
	}
}

// event translates an event of the table. The result is false for events that operators do not
// need.
func (o *Ops) event(e raftfsm.Event) (admin.RouteEvent, bool) {
	out := admin.RouteEvent{Index: e.Index}
	switch e.Kind {
	case raftfsm.RouteSet, raftfsm.RouteGone:
		out.Event = admin.EventSet
		if e.Kind == raftfsm.RouteGone {
			out.Event = admin.EventGone
		}
		r := o.row(e.Route)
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

func passes(q admin.WatchQuery, e *admin.RouteEvent) bool {
	if e.Event != admin.EventSet && e.Event != admin.EventGone {
		return true
	}
	return (q.Tenant == nil || e.Tenant == *q.Tenant) && (q.Client == "" || e.Client == q.Client) &&
		strings.HasPrefix(e.Client, q.Prefix)
}
