package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func newRouteCmd(a *kit.App) *cobra.Command {
	return kit.Group("route", "Show which node each client is connected to",
		newRouteGetCmd(a), newRouteListCmd(a), newRouteStatsCmd(a), newRouteWatchCmd(a), newRouteKickCmd(a),
		newRouteBanCmd(a), newRouteUnbanCmd(a), newRouteBansCmd(a), newRouteCheckCmd(a))
}

func newRouteGetCmd(a *kit.App) *cobra.Command {
	var consistency string
	var allNodes bool
	c := kit.AboutClient(&cobra.Command{
		Use: "get CLIENT", SuggestFor: []string{"where", "find", "locate", "lookup"}, Short: "Show which node a client is connected to",
		Long: `Get prints the owner of a client: the node that it is connected to. By default the answer is
linearizable: it was the cluster's answer at some moment during the call. Without a quorum there
is no such answer (exit code 4). --consistency local asks one node for what it knows. The exit
code is 3 if the client is not connected.

Get also shows why the client's last session ended and its last refusal, as long as a node
remembers that, and how many stored messages its user has not read or it has set aside. For an MQTT
client it shows the user name, protocol version, keep-alive, will, subscriptions and queue.`,
		ValidArgsFunction: a.CompleteClients(1),
	}, func(ctx context.Context, id wire.ClientID) error {
		if consistency != admin.Linearizable && consistency != admin.Local {
			return kit.Usage("", "--consistency %q: want linearizable or local", consistency)
		}
		r, err := kit.Shown(ctx, a, func(c *admin.Client, ctx context.Context) (admin.Route, error) {
			return c.Route(ctx, id, consistency, allNodes)
		}, func(r admin.Route) { printRoute(a, r) })
		if err != nil || r.Found || len(r.Devices) > 0 {
			return err
		}
		return kit.NotFound("the client is not connected; connect it with \""+a.Program()+" client connect --as "+id.ID+"\"\n\""+a.Program()+" route bans\" shows whether it is banned", "%s has no route (%s)", id, howKnown(r))
	})
	flagkind.Text(c.Flags(), &consistency, "consistency", admin.Linearizable, "linearizable (proven) or local (fast, may be out of date)")
	c.Flags().BoolVar(&allNodes, "all-nodes", false, "also show what each node knows")
	kit.OneOf(c, "consistency", admin.Linearizable, admin.Local)
	return c
}

func printRoute(a *kit.App, r admin.Route) {
	if r.Found {
		var t kit.Table
		t.Field("client", r.Client)
		t.Field("tenant", r.Tenant)
		t.Field("owner", r.Node)
		t.Field("incarnation", r.Incarnation)
		t.Field("node state", r.NodeState)
		t.Field("session", r.Session)
		t.Field("epoch", r.Epoch)
		t.Field("known by", howKnown(r))
		t.Field("owner says", r.OwnerCheck)
		if r.Since != nil {
			t.Field("since", r.Since.Local().Format(time.RFC3339))
		}
		if r.Addr != "" {
			t.Field("address", r.Addr)
		}
		if r.Description != "" {
			t.Field("description", r.Description)
		}
		if r.Transport != "" {
			t.Field("transport", r.Transport)
		}
		if r.Slot != 0 {
			t.Field("holder", fmt.Sprintf("%s, slot %d", holderName(r.Holder), r.Slot))
		}
		if r.Slots != 0 {
			t.Field("slots", r.Slots)
		}
		if r.MQTT != nil {
			addConnection(&t, r.MQTT)
		}
		for _, name := range r.Subscriptions {
			t.Field("subscribed to", name)
		}
		if more := int(r.Subscribed) - len(r.Subscriptions); more > 0 {
			t.Field("subscribed to", fmt.Sprintf("%d more", more))
		}
		for _, m := range r.Latest {
			t.Field("message", fmt.Sprintf("%s from %s, %d bytes", m.At.Local().Format(time.TimeOnly), m.From, m.Size))
		}
		a.Print(t.String())
	}
	if s := r.Stored; s != nil {
		a.Printf("persistent session: %s, %s waiting (%d bytes), %d dropped\n",
			kit.Plural(int(s.Subscriptions), "subscription", "subscriptions"), kit.Plural(int(s.Queued), "message", "messages"), s.Bytes, s.Dropped)
		for _, name := range r.StoredSubscriptions {
			a.Printf("  subscribed to %s\n", name)
		}
	}
	if r.Kind != "" {
		a.Printf("kind: %s\n", r.Kind)
	}
	if s := r.State; s != nil && s.Error != "" {
		a.Printf("state: unknown (%s)\n", s.Error)
	} else if s != nil {
		a.Printf("state: %s\n", kit.Plural(int(s.Bytes), "byte", "bytes"))
	}
	if r.Waiting != nil {
		a.Printf("%s\n", waitingText(r.Waiting))
		if r.Waiting.SetAside > 0 {
			a.Printf("stored messages set aside: %d (see \"imctl failed list\")\n", r.Waiting.SetAside)
		}
	}
	if s := r.Scheduled; s != nil && s.Error != "" {
		a.Printf("next scheduled message: unknown (%s)\n", s.Error)
	} else if s != nil {
		a.Printf("next scheduled message: due at %s\n", s.NextDue.Format(time.RFC3339))
	}
	for _, in := range r.Incidents {
		a.Printf("%s\n", incidentText(&in))
	}
	if len(r.Devices) > 0 {
		t := kit.NewTable("DEVICE", "OWNER", "INC", "EPOCH", "SESSION")
		for _, d := range r.Devices {
			t.Row(d.Client, d.Node, d.Incarnation, d.Epoch, d.Session)
		}
		a.Print(t.String())
	}
	if len(r.Nodes) > 0 {
		t := kit.NewTable("ASKED", "OWNER", "INC", "EPOCH", "INDEX", "ERROR")
		for _, v := range r.Nodes {
			if v.Found {
				t.Row(v.Name, v.Node, v.Incarnation, v.Epoch, v.Index, v.Error)
			} else {
				t.Row(v.Name, "", "", "", v.Index, v.Error)
			}
		}
		a.Print(t.String())
	}
}

func waitingText(w *admin.WaitingMessages) string {
	switch {
	case w.Error != "":
		return "stored messages waiting: unknown (" + w.Error + ")"
	case w.More:
		return fmt.Sprintf("stored messages waiting: %d or more", w.Count)
	}
	return fmt.Sprintf("stored messages waiting: %d", w.Count)
}

// addConnection adds what an MQTT client has said in its CONNECT.
func addConnection(t *kit.Table, c *admin.MQTTConnection) {
	keepAlive, will := "none", "none"
	if c.KeepAliveSeconds > 0 {
		keepAlive = fmt.Sprintf("%d s", c.KeepAliveSeconds)
	}
	if w := c.Will; w != nil {
		will = fmt.Sprintf("%s (QoS %d, %s", w.Topic, w.QoS, kit.Plural(int(w.Size), "byte", "bytes"))
		if w.Retain {
			will += ", retained"
		}
		if w.DelaySeconds > 0 {
			will += fmt.Sprintf(", after %d s", w.DelaySeconds)
		}
		will += ")"
	}
	t.Field("user name", c.UserName)
	t.Field("version", "MQTT "+c.Version)
	t.Field("keep-alive", keepAlive)
	t.Field("will", will)
}

// incidentText says in one line why a session has ended, or something was refused.
func incidentText(in *admin.Incident) string {
	text := "last refused " + in.What
	if in.What == "session" {
		text = "last session ended"
	}
	text += fmt.Sprintf(": %s on %s, %s", in.At.Local().Format(time.RFC3339), in.Node, in.Client)
	if in.Addr != "" {
		text += " from " + in.Addr + inSlotOf(in.Holder)
	}
	if in.To != "" {
		text += fmt.Sprintf(" to %q", in.To)
	}
	return text + " (" + why(&admin.TraceStep{Reason: in.Reason, Text: in.Text}) + ")"
}

func holderName(h admin.Holder) string { return wire.ClientID{Tenant: h.Tenant, ID: h.Client}.String() }

// inSlotOf follows the address of a client. It is empty unless that client is a slot.
func inSlotOf(h admin.Holder) string {
	if h.Client == "" {
		return ""
	}
	return " in a slot of " + holderName(h)
}

// howKnown explains how reliable an answer is.
func howKnown(r admin.Route) string {
	if r.Consistency == admin.Linearizable {
		return fmt.Sprintf("linearizable read at index %d, confirmed by leader %s", r.Index, orNone(r.Leader))
	}
	return fmt.Sprintf("local table of one node at index %d, may be out of date", r.Index)
}

// inTenant is a client id with its tenant, if that is not the default one.
func inTenant(tenant, client string) string {
	if tenant == "" {
		return client
	}
	return tenant + ":" + client
}

func newRouteStatsCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "stats", Short: "Count the connected clients, as the queried node knows them", Args: kit.Args(0),
		RunE: kit.Ask(a, (*admin.Client).RouteStats, func(s admin.RouteStats) {
			var t kit.Table
			if s.Stale != nil {
				t.Field("not current", strings.TrimPrefix(staleText(s.Stale), "not current: "))
			}
			t.Field("routes", s.Routes)
			for _, node := range slices.Sorted(maps.Keys(s.ByNode)) {
				t.Field("  of "+kit.Printable(node), s.ByNode[node])
			}
			t.Field("void rows", s.Void)
			t.Field("pages", s.Pages)
			t.Field("memory", bytesText(s.Bytes))
			t.Field("index", s.Index)
			a.Print(t.String())
		}),
	}
}

func newRouteKickCmd(a *kit.App) *cobra.Command {
	var reason string
	c := kit.AboutClient(&cobra.Command{
		Use: "kick CLIENT", Short: "Disconnect a client and tell it not to reconnect",
		Long: `Kick closes the client's session. The id of a user, such as bob, also stands for all devices of
that user, such as bob/phone. The client may log in again; "route ban" prevents that.`,
		ValidArgsFunction: a.CompleteClients(1),
	}, func(ctx context.Context, id wire.ClientID) error {
		return kit.Show(ctx, a, func(c *admin.Client, ctx context.Context) (admin.KickResult, error) {
			return c.Kick(ctx, id, reason)
		}, func(r admin.KickResult) {
			if r.Count > 1 {
				a.Printf("%s was kicked: %d sessions were closed\n", id.String(), r.Count)
				return
			}
			a.Printf("%s was kicked: it was on %s at epoch %d\n", id.String(), r.Node, r.Epoch)
		})
	})
	flagkind.Text(c.Flags(), &reason, "reason", "", "reason that the client receives")
	return c
}

func newRouteCheckCmd(a *kit.App) *cobra.Command {
	var fix bool
	c := &cobra.Command{
		Use: "check", Short: "Compare the sessions of the nodes with the table of routes", Args: kit.Args(0),
		Long: `Each running node compares its open sessions with its rows in the table. Nodes also do that by
themselves: after a start, a restored snapshot or a lost lease, and every few minutes. The exit
code is 2 if there is a difference (with --fix: if one is left) or a node did not answer.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			r, err := kit.Shown(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.CheckResult, error) {
				return c.CheckRoutes(ctx, fix)
			}, func(r admin.CheckResult) { printCheck(a, r) })
			switch {
			case err != nil || r.Clean:
				return err
			case fix:
				return kit.Degraded("try again in a moment, and see \""+a.Program()+" node list\"", "not everything could be repaired, or a node did not answer")
			}
			return kit.Degraded("repair with \""+a.Program()+" route check --fix\"", "sessions and table differ, or a node did not answer")
		},
	}
	c.Flags().BoolVar(&fix, "fix", false, "remove rows without a session, and close sessions without a row (their clients log in again)")
	return c
}

func printCheck(a *kit.App, r admin.CheckResult) {
	t := kit.NewTable("NAME", "ROWS", "SESSIONS", "DIFFERENCES", "REPAIRED", "ERROR")
	for _, n := range r.Nodes {
		t.Row(n.Name, n.Rows, n.Sessions, len(n.Differences)+int(n.More), n.Repaired, n.Error)
	}
	a.Print(t.String())
	for _, n := range r.Nodes {
		for _, d := range n.Differences {
			what, done := "has a route at epoch %d but no session", ""
			if d.Kind == admin.SessionWithoutRow {
				what = "has a session at epoch %d but no route"
			}
			if d.Repaired {
				done = " (repaired)"
			}
			a.Printf("%s on %s "+what+"%s\n", inTenant(d.Tenant, d.Client), n.Name, d.Epoch, done)
		}
		if n.More > 0 {
			a.Printf("%s has more differences: run the command again\n", n.Name)
		}
	}
}

// errEnough ends a stream of events early.
var errEnough = errors.New("enough")

func newRouteListCmd(a *kit.App) *cobra.Command {
	var q admin.RouteListQuery
	var tenant string
	c := &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, SuggestFor: []string{"clients", "sessions", "connections", "routes"},
		Short: "List the connected clients, as the queried node knows them", Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			q.Tenant = kit.Given(cmd, "tenant", &tenant)
			if q.Limit < 0 {
				return kit.Usage("", "--limit must not be negative")
			}
			return whileAdvancing(cmd, a, func(ctx context.Context, c *admin.Client) error { return listRoutes(ctx, a, c, q) })
		},
	}
	flagkind.Text(c.Flags(), &q.Node, "node", "", "only clients of this node")
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "only clients of this tenant (\"\" is the default tenant)")
	flagkind.Text(c.Flags(), &q.Prefix, "prefix", "", "only client ids that begin with this")
	c.Flags().IntVar(&q.Limit, "limit", 0, "most rows to list (0: all)")
	_ = c.RegisterFlagCompletionFunc("node", a.CompleteNodes(1)) // the flag exists
	return c
}

// routeListRow is one row. The JSON output is a plain list, so each row says whether it is stale.
type routeListRow struct {
	admin.RouteRow
	Stale bool `json:"stale,omitempty"` // the node that answered had no lease
}

func listRoutes(ctx context.Context, a *kit.App, c *admin.Client, q admin.RouteListQuery) error {
	rows := []routeListRow{}
	var stale *admin.Stale
	if err := eachPage(q.Limit, func(cursor string, most int) (int, string, error) {
		q.Cursor, q.Limit = cursor, most
		p, err := c.Routes(ctx, q)
		stale = cmp.Or(p.Stale, stale)
		for _, r := range p.Routes {
			rows = append(rows, routeListRow{RouteRow: r, Stale: p.Stale != nil})
		}
		return len(p.Routes), p.Next, err
	}); err != nil {
		return err
	}
	if stale != nil { // also with --output json
		_, _ = fmt.Fprintln(a.IO.Err, staleText(stale)) // a note that cannot be written changes nothing
	}
	return a.Answer(rows, func() {
		t := kit.NewTable("CLIENT", "OWNER", "INC", "EPOCH", "SESSION")
		for _, r := range rows {
			t.Row(inTenant(r.Tenant, r.Client), r.Node, r.Incarnation, r.Epoch, r.Session)
		}
		a.Print(t.String())
	})
}

// staleText says how old an answer may be.
func staleText(s *admin.Stale) string {
	heard := "has had no contact with a leader since it started"
	if s.LeaderHeardMS >= 0 {
		heard = "last had contact with a leader " + kit.Short(time.Duration(s.LeaderHeardMS)*time.Millisecond) + " ago"
	}
	return "not current: " + s.Node + " has no lease and " + heard + "; this is what it knew then"
}

func newRouteWatchCmd(a *kit.App) *cobra.Command {
	var q admin.WatchQuery
	var tenant string
	var count int
	c := &cobra.Command{
		Use: "watch [CLIENT]", Short: "Print every change of the table of routes until Ctrl-C", Args: kit.Args(0, "CLIENT"), ValidArgsFunction: a.CompleteClients(1),
		Long: `Watch prints every change of a route or of a node's state, one line each, as the queried node applies
it. If that node goes away, the command continues at another node and prints "resync": changes in
between are not shown.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			q.Tenant = kit.Given(cmd, "tenant", &tenant)
			if len(args) > 0 {
				q.Client = args[0]
				if _, err := kit.ClientID(tenant, q.Client); err != nil {
					return err
				}
			}
			err := a.FollowAdmin(cmd.Context(), func(ctx context.Context, c *admin.Client) error { return watchRoutes(ctx, a, c, q, count) })
			return kit.UnlessInterrupted(err)
		},
	}
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "only clients of this tenant (\"\" is the default tenant)")
	flagkind.Text(c.Flags(), &q.Prefix, "prefix", "", "only client ids that begin with this")
	c.Flags().IntVar(&count, "count", 0, "end after this many changes (0: never)")
	return c
}

// watchRoutes prints the given number of changes.
func watchRoutes(ctx context.Context, a *kit.App, c *admin.Client, q admin.WatchQuery, left int) error {
	return goOn(ctx, a, func(heard func()) error {
		return c.WatchRoutes(ctx, q, func(e admin.RouteEvent) error {
			heard()
			if err := printEvent(a, e); err != nil || e.Event == admin.EventResync {
				return err
			}
			if left--; left == 0 {
				return errEnough
			}
			return nil
		})
	})
}

// goOn repeats watch, so that another node goes on if one stops. It ends with errEnough. watch
// calls heard for each event.
func goOn(ctx context.Context, a *kit.App, watch func(heard func()) error) error {
	last := time.Now()
	for {
		err := watch(func() { last = time.Now() })
		switch {
		case errors.Is(err, errEnough):
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case !passing(err), time.Since(last) > a.Timeout:
			return err
		}
		a.Note("%v; watching again", err)
		if kit.Pause(ctx, pollNodes) != nil {
			return context.Cause(ctx)
		}
	}
}

func printEvent(a *kit.App, e admin.RouteEvent) error {
	client := inTenant(e.Tenant, e.Client)
	switch e.Event {
	case admin.EventSet:
		return a.Event(e, "%d  set     %s  %s  incarnation %d  epoch %d\n", e.Index, client, e.Node, e.Incarnation, e.Epoch)
	case admin.EventGone:
		return a.Event(e, "%d  gone    %s  %s  epoch %d\n", e.Index, client, e.Node, e.Epoch)
	case admin.EventNode:
		return a.Event(e, "%d  node    %s  %s  incarnation %d\n", e.Index, e.Node, e.State, e.Incarnation)
	case admin.EventResync:
		return a.Event(e, "%d  resync\n", e.Index)
	}
	return a.Event(e, "") // an event of a later version: it has no text yet
}

func newRouteBanCmd(a *kit.App) *cobra.Command {
	var reason string
	var ttl time.Duration
	c := kit.AboutClient(&cobra.Command{
		Use: "ban CLIENT", Short: "Disconnect a client or user and refuse their logins",
		Long: `Ban closes the client's sessions on all nodes and refuses its logins until the ban ends. The id of
a user, such as bob, also stands for all devices of that user, such as bob/phone. Another ban of
the same client replaces the first one.`,
		ValidArgsFunction: a.CompleteClients(1),
	}, func(ctx context.Context, id wire.ClientID) error {
		if ttl != 0 && ttl < time.Second {
			return kit.Usage("", "--for must be at least 1s")
		}
		return kit.Show(ctx, a, func(c *admin.Client, ctx context.Context) (admin.Ban, error) {
			return c.Ban(ctx, id, ttl, reason)
		}, func(b admin.Ban) {
			a.Printf("%s is banned %s\n", id, banEnd(b))
			if len(b.Ended) > 0 {
				a.Note("disconnected: %s", strings.Join(b.Ended, ", "))
			}
			if len(b.Connected) > 0 {
				a.Note("%s is still connected to a node that does not answer. The session ends with that node's lease at the latest", strings.Join(b.Connected, ", "))
			}
		})
	})
	c.Flags().DurationVar(&ttl, "for", 0, "how long, for example 1h (default: until the ban is lifted)")
	flagkind.Text(c.Flags(), &reason, "reason", "", "reason that the client receives")
	return c
}

func banEnd(b admin.Ban) string {
	if b.Ends == nil {
		return "until the ban is lifted"
	}
	return "until " + b.Ends.UTC().Format(time.RFC3339)
}

func newRouteUnbanCmd(a *kit.App) *cobra.Command {
	return kit.AboutClient(&cobra.Command{Use: "unban CLIENT", Short: "Lift a ban"}, func(ctx context.Context, id wire.ClientID) error {
		return kit.Show(ctx, a, func(c *admin.Client, ctx context.Context) (map[string]any, error) {
			return map[string]any{"client": id.ID, "tenant": id.Tenant, "banned": false}, c.Unban(ctx, id)
		}, func(map[string]any) { a.Printf("%s may log in again\n", id) })
	})
}

func newRouteBansCmd(a *kit.App) *cobra.Command {
	return &cobra.Command{
		Use: "bans", Short: "List the banned clients of all tenants", Args: kit.Args(0),
		RunE: kit.Ask(a, func(c *admin.Client, ctx context.Context) ([]admin.Ban, error) {
			return c.Bans(ctx, nil)
		}, func(bans []admin.Ban) {
			t := kit.NewTable("CLIENT", "BANNED", "REASON")
			for _, b := range bans {
				t.Row(inTenant(b.Tenant, b.Client), banEnd(b), b.Reason)
			}
			a.Print(t.String())
		}),
	}
}
