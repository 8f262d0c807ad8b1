package ops

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
)

func newPresenceCmd(a *kit.App) *cobra.Command {
	return kit.Group("presence", "Show who is online, and watch clients come and go", newPresenceWatchCmd(a), newPresenceCountCmd(a))
}

type presenceWatchOptions struct {
	kit.LoginOptions
	friends bool
	group   string
	count   int
}

func newPresenceWatchCmd(a *kit.App) *cobra.Command {
	o := &presenceWatchOptions{App: a}
	c := &cobra.Command{
		Use: "watch CLIENT...", SuggestFor: []string{"online", "who"}, Short: "Print which of these clients are online, then every change, until Ctrl-C",
		Long: `Watch prints the state of each client, then every change, one line each. A user id without "/"
stands for all devices of that user. The command reconnects when its node goes away. With
--friends it watches the friends of the client that it logs in as; the cluster's friend source
names them. With --group it prints the users who are in a group, then who joins and leaves.`,
		Args: func(cmd *cobra.Command, got []string) error {
			lists := cmd.Flags().Changed("group")
			switch {
			case lists && o.friends, len(got) > 0 && (lists || o.friends):
				return kit.Usage("", "name clients, or give --friends, or give --group")
			case lists:
				return kit.CheckTo(wire.ToGroup, o.group)
			case len(got) == 0 && !o.friends:
				return kit.Usage("usage: "+cmd.UseLine(), "CLIENT is missing")
			}
			return nil
		},
		ValidArgsFunction: a.CompleteClients(wire.MaxWatches),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args) },
	}
	o.Flags(c)
	c.Flags().Lookup("as").Usage = "client id to log in as (default: a random one)"
	c.Flags().BoolVar(&o.friends, "friends", false, "watch the friends of the client --as")
	flagkind.Text(c.Flags(), &o.group, "group", "", "watch the members of this group")
	c.Flags().IntVar(&o.count, "count", 0, "exit after this many lines (0: never)")
	return c
}

// presenceEvent is one line of "presence watch --output json".
type presenceEvent struct {
	Client string     `json:"client"`
	Online bool       `json:"online"`
	Node   string     `json:"node,omitempty"`
	Epoch  wire.Epoch `json:"epoch,string,omitempty"`
	Since  *time.Time `json:"since,omitempty"`

	LastSeen *time.Time `json:"last_seen,omitempty"`
}

func (o *presenceWatchOptions) run(ctx context.Context, ids []string) error {
	for _, id := range ids {
		if _, err := kit.ClientID(o.Tenant, id); err != nil {
			return err
		}
	}
	if len(ids) > wire.MaxWatches {
		return kit.Usage("", "%d clients: at most %d", len(ids), wire.MaxWatches)
	}
	if o.As == "" {
		if o.friends {
			return kit.Usage("", "--friends needs --as: whose friends should be watched?")
		}
		o.As = kit.Anonymous()
	}
	cfg, err := o.Config(ctx)
	if err != nil {
		return err
	}
	o.tellGaps(&cfg)
	c, err := o.Dial(ctx, cfg)
	if err != nil {
		return kit.UnlessInterrupted(err)
	}
	watching, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	left := o.count
	shown := func(err error) {
		if left--; err == nil && left == 0 {
			stop(errEnough)
		}
	}
	show := func(p client.Presence) { shown(o.show(p)) }
	switch {
	case o.group != "":
		err = c.WatchGroup(watching, o.group, func(m client.Members) {
			for i, id := range slices.Concat(m.Joined, m.Left) {
				if watching.Err() == nil {
					in := i < len(m.Joined)
					shown(o.Event(memberEvent{id, o.group, in}, "%s  %s\n", id, map[bool]string{true: "in", false: "left"}[in]))
				}
			}
		})
	case o.friends:
		err = c.WatchFriends(watching, show)
	default:
		err = c.Watch(watching, ids, show)
	}
	_ = kit.Close(ctx, c) // the watch is over
	if kit.Interrupted(ctx) || errors.Is(err, errEnough) {
		return nil // the expected end
	}
	return o.Ended(err)
}

// tellGaps notes when the printed states may be out of date, and when they are current again.
func (o *presenceWatchOptions) tellGaps(cfg *client.Config) {
	up, gap := false, false
	cfg.OnState = func(s client.State) { // calls never overlap
		switch {
		case s.Kind == client.Connected && gap:
			o.Note("connected again, to %s: changes are shown again", s.Node)
			gap = false
		case s.Kind == client.Closed && s.Retrying && up && !gap:
			o.Note("disconnected (%s): the states above may be out of date until the connection is back", kit.Printable(s.Code.String()))
			gap = true
		}
		up = up || s.Kind == client.Connected
	}
}

func (o *presenceWatchOptions) show(p client.Presence) error {
	e := presenceEvent{Client: p.Client, Online: p.Online, Node: p.Node, Epoch: p.Epoch}
	since := ""
	if !p.Since.IsZero() {
		e.Since = new(p.Since.UTC())
		since = "  since " + p.Since.Local().Format(time.RFC3339)
	}
	if !p.LastSeen.IsZero() {
		e.LastSeen = new(p.LastSeen.UTC())
		return o.Event(e, "%s  offline  last seen %s\n", p.Client, p.LastSeen.Local().Format(time.RFC3339))
	}
	if !p.Online {
		return o.Event(e, "%s  offline\n", p.Client)
	}
	return o.Event(e, "%s  online  %s  epoch %d%s\n", p.Client, p.Node, p.Epoch, since)
}

// memberEvent is one line of "presence watch --group --output json".
type memberEvent struct {
	Client string `json:"client"`
	Group  string `json:"group"`
	In     bool   `json:"in"`
}

func newPresenceCountCmd(a *kit.App) *cobra.Command {
	var tenant string
	c := &cobra.Command{
		Use: "count [--tenant TENANT]", Short: "Count who is online, per node and in total", Args: kit.Args(0),
		Long: `Count prints how many users and clients are online, per node and in total. A client is one client
id, and a user is all devices of one person. A user with devices on two nodes counts at both, so
the users of the nodes may add up to more than the total. With millions of clients the figures
may be some seconds old.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := kit.ClientID(tenant, "x"); err != nil {
				return err
			}
			return kit.Show(cmd.Context(), a, func(c *admin.Client, ctx context.Context) (admin.PresenceCount, error) {
				return c.PresenceCount(ctx, kit.Given(cmd, "tenant", &tenant))
			}, func(p admin.PresenceCount) {
				t := kit.NewTable("NODE", "USERS", "CLIENTS")
				for _, n := range p.Nodes {
					t.Row(n.Node, n.Users, n.Clients)
				}
				t.Row("all", p.Users, p.Clients)
				a.Print(t.String())
			})
		},
	}
	flagkind.Text(c.Flags(), &tenant, "tenant", "", "count only this tenant; \"\" is the default tenant (default: all tenants)")
	return c
}
