package talk

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

type connectOptions struct {
	kit.LoginOptions
	count  int
	groups []string
	sync   client.Sync
	missed bool
	read   bool
}

func newConnectCmd(a *kit.App) *cobra.Command {
	o := &connectOptions{App: a}
	c := &cobra.Command{
		Use: "connect --as CLIENT", SuggestFor: []string{"login", "listen", "subscribe"}, Short: "Connect as a client and print messages until Ctrl-C",
		Long: `Connect logs in and prints each message on one line; line ends in a message are shown as \n. It
acknowledges a message after printing it, and reconnects by itself when its node goes away. With
--output json it prints one object per line; "event" is connected, waiting, message, gap, left or closed.

With --missed it first prints stored messages, up to 100 of each conversation, and then also shows
who reads and recalls messages: the events conversation, read and recalled. To get everything since
an earlier run, name the last "at" of its JSON output with --since. If the store was wiped since,
or restored from a backup that lacks that position, the event reset comes, and all messages follow again.`,
		Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd.Context()) },
	}
	o.Flags(c)
	c.Flags().IntVar(&o.count, "count", 0, "end after this many messages (0: never)")
	flagkind.Names(c.Flags(), &o.groups, "group", "groups to join")
	c.Flags().BoolVar(&o.missed, "missed", false, "also print stored messages that came while this client was away")
	c.Flags().Uint64Var(&o.sync.Since, "since", 0, "like --missed, but only what was stored after this position")
	c.Flags().BoolVar(&o.read, "read", false, "like --missed, and mark each message as read after printing it")
	_ = c.MarkFlagRequired("as") // the flag exists
	return c
}

// connectEvent is one line of "client connect --output json".
type connectEvent struct {
	Event  string `json:"event"`
	Client string `json:"client,omitempty"`
	Node   string `json:"node,omitempty"`
	Addr   string `json:"addr,omitempty"`
	LeftMS int64  `json:"left_ms,omitempty"`
	From   string `json:"from,omitempty"`
	Kind   string `json:"kind,omitempty"`  // only for messages to many
	Group  string `json:"group,omitempty"` // the group of a message, or the group that the client left
	ID     string `json:"id,omitempty"`
	payloadJSON
	Epoch    wire.Epoch `json:"epoch,string,omitempty"`
	Code     wire.Code  `json:"code,omitempty"`
	Reason   string     `json:"reason,omitempty"`
	Text     string     `json:"text,omitempty"`
	Retrying *bool      `json:"retrying,omitempty"`
	RetryMS  int64      `json:"retry_ms,omitempty"`

	// Stored conversations. The numbers are those of messages.
	With     string `json:"with,omitempty"` // the other user, or the group
	Seq      uint64 `json:"seq,string,omitempty"`
	At       uint64 `json:"at,string,omitempty"`
	Recalled bool   `json:"recalled,omitempty"`
	Unread   *int   `json:"unread,omitempty"`
	Key      string `json:"key,omitempty"`   // of a reaction
	Count    *int   `json:"count,omitempty"` // users who have set it

	// Of a room.
	Data       json.RawMessage `json:"data,omitempty"`
	AllHistory bool            `json:"all_history,omitempty"`

	// What revisions have made of a message, or do.
	Edited     bool              `json:"edited,omitempty"`
	Open       bool              `json:"open,omitempty"`
	Incomplete bool              `json:"incomplete,omitempty"`
	Stopped    bool              `json:"stopped,omitempty"`
	Offset     *int              `json:"offset,omitempty"`
	Reactions  []client.Reaction `json:"reactions,omitempty"`
}

func (o *connectOptions) run(ctx context.Context) error {
	for _, g := range o.groups {
		if err := kit.CheckTo(wire.ToGroup, g); err != nil {
			return err
		}
	}
	cfg, err := o.Config(ctx)
	if err != nil {
		return err
	}
	cfg.Groups, cfg.ManualAck = o.groups, true
	cfg.OnState, cfg.OnLeft, cfg.OnResume = o.showState, o.showLeft, o.showGap
	if o.missed || o.read || o.sync.Since != 0 {
		o.sync.OnChange, o.sync.OnRevision, o.sync.OnReset = o.showChange, o.showRevision, o.showReset
		o.sync.OnRoom = o.showRoom
		cfg.Sync = &o.sync
	}
	return o.Session(ctx, cfg, o.receive)
}

// receive prints messages until --count is reached, the SDK gives up, or ctx ends.
func (o *connectOptions) receive(ctx context.Context, c *client.Client) error {
	for n := 1; ; n++ {
		m, err := c.Receive(ctx)
		switch {
		case ctx.Err() != nil:
			return kit.UnlessInterrupted(context.Cause(ctx))
		case errors.Is(err, client.ErrClosed):
			return nil
		case err != nil:
			return o.Ended(err)
		}
		if err := o.showMessage(m); err != nil {
			return err
		}
		m.Ack() // only after it was printed
		if o.read && m.Seq != 0 {
			if err := c.MarkRead(ctx, o.with(&m), m.Seq); err != nil && ctx.Err() == nil {
				o.Note("message %d is not marked as read: %v", m.Seq, err)
			}
		}
		if n == o.count {
			return nil
		}
	}
}

// with is the conversation that a stored message belongs to, as this client's user sees it.
func (o *connectOptions) with(m *client.Message) client.Address {
	from := wire.ClientID{ID: m.From}.User()
	switch {
	case m.Group != "":
		return client.ToGroup(m.Group)
	case from == wire.ClientID{ID: o.As}.User(): // sent by another device
		return client.ToClient(m.To)
	}
	return client.ToClient(from)
}

func (o *connectOptions) showMessage(m client.Message) error {
	e := connectEvent{Event: "message", From: m.From, ID: m.ID.String(), Epoch: m.Epoch, Group: m.Group, payloadJSON: toJSON(m.Payload)}
	if m.Seq != 0 {
		e.With, e.Seq, e.At, e.Recalled = o.with(&m).Name(), m.Seq, m.At, m.Recalled
		e.Edited, e.Open, e.Incomplete, e.Reactions = !m.Edited.IsZero(), m.Open, m.Incomplete, m.Reactions
		e.Stopped, e.Data = m.Stopped, []byte(m.Data)
	}
	if m.Kind != wire.ToClient {
		e.Kind = m.Kind.String()
	}
	from := m.From
	if m.Group != "" {
		from = "[" + m.Group + "] " + from
	} else if e.With == m.To && m.To != "" {
		from += " to " + m.To
	}
	text := kit.PayloadText(m.Payload)
	if m.Recalled {
		text = "(recalled)"
	}
	return o.Event(e, "%s: %s\n", from, text)
}

func (o *connectOptions) showReset() {
	o.Event(connectEvent{Event: "reset"}, "* the store was wiped or restored, so this position is void: starting afresh\n")
}

func (o *connectOptions) showGap(gap bool) {
	if gap {
		o.Event(connectEvent{Event: "gap"}, "* messages may be missing here\n")
	}
}

func (o *connectOptions) showLeft(group string, why *wire.Error) {
	o.Event(connectEvent{Event: "left", Group: group, Code: why.Code, Reason: why.Code.String(), Text: why.Text},
		"* no longer in %s (%s)\n", group, why.Error())
}

func (o *connectOptions) showState(s client.State) {
	e := connectEvent{Event: s.Kind.String(), Client: o.As, Node: s.Node, Addr: s.Addr, Epoch: s.Epoch, LeftMS: s.Left.Milliseconds()}
	switch s.Kind {
	case client.Connected:
		o.Event(e, "* connected as %s to %s (%s), epoch %d\n", o.As, s.Node, s.Addr, s.Epoch)
		return
	case client.Waiting:
		o.Event(e, "* waiting at %s for the lease of the former node to end, %s at most\n", s.Addr, kit.Short(s.Left))
		return
	}
	e.Code, e.Reason, e.Text, e.Retrying, e.RetryMS = s.Code, s.Code.String(), s.Text, &s.Retrying, s.After.Milliseconds()
	reason := e.Reason
	if s.Text != "" && s.Text != reason {
		reason += ": " + s.Text
	}
	if s.Retrying {
		o.Event(e, "* disconnected (%s), reconnecting in %s\n", reason, kit.Short(s.After))
	} else {
		o.Event(e, "* closed (%s)\n", reason)
	}
}
