package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"imroute/cli/dev"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

type groupCommand struct {
	runOptions
	members, size, window int
	rate                  float64
	keep, private, resume bool
}

const (
	// maxMembers bounds the memory of a run.
	maxMembers = 100_000
	// leastGroupWindow is the default window of all large groups, so that their costs compare.
	leastGroupWindow = 32
)

func newGroupCmd(a *kit.App) *cobra.Command {
	o := &groupCommand{App: a}
	c := &cobra.Command{
		Use: "group", Short: "Measure throughput and latency of messages to a large group",
		Long: `Group spreads --members clients over all nodes, and lets one more client send to their group. Its
output is that of "bench send", with the members under PAIRS. All counts, rates and CPU times are per
delivery: one message to 1,000 members counts 1,000 times.

The sender stays at most --window messages ahead of the slowest member. With --keep, the members join
permanently and each message is stored before it is delivered. With --private, the admin API adds them
to a group for members only. In both cases a cluster at --addr retains the group.`,
		Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.validate(); err != nil { // before a cluster is started for nothing
				return kit.Usage("", "%w", err)
			}
			return o.drive(cmd.Context(), 1, o.run)
		},
	}
	o.flags(c)
	o.tlsFlag(c)
	o.profilesFlag(c)
	o.jsonFlag(c)
	f := c.Flags()
	f.IntVar(&o.members, "members", 1000, "number of clients in the group")
	f.IntVar(&o.size, "size", 128, "payload size in bytes")
	f.IntVar(&o.window, "window", 0, "messages in flight (default: 32768 shared among the members and at least 32, fewer for large messages)")
	f.Float64Var(&o.rate, "rate", 0, "messages per second to the group (0: as fast as possible)")
	f.BoolVar(&o.keep, "keep", false, "store the messages")
	f.BoolVar(&o.resume, "resume", true, "let the members log in with resume")
	f.BoolVar(&o.private, "private", false, "use a group for members only; with --addr, the admin API is that of the current context")
	return c
}

func (o *groupCommand) validate() error {
	if o.members < 1 || o.members > maxMembers {
		return fmt.Errorf("members is %d: want 1 to %d", o.members, maxMembers)
	}
	if err := (SendOptions{Pairs: 1, Size: o.size, Window: o.window, Rate: o.rate}).Validate(); err != nil {
		return err
	}
	return checkFiles(o.members + 1)
}

// load returns the run as that of a meter, in which each member is the recipient of a pair.
func (o *groupCommand) load() SendOptions {
	load := SendOptions{Pairs: o.members, Size: o.size, Window: o.window, Rate: o.rate * float64(o.members)}
	if load.Window == 0 {
		fits := max(recipientBytes/(o.size+frameBytes), 1)
		load.Window = min(max(DefaultWindow(load), leastGroupWindow), fits)
	}
	return load
}

func (o *groupCommand) run(ctx context.Context, t Target, own *dev.Cluster) (Result, error) {
	r := Result{Name: "imroute-group", Pairs: o.members, Size: o.size, Cluster: t.Cluster}
	ack := wire.AckNone
	var opts []client.SendOption
	if o.keep {
		r.Name, ack, opts = "imroute-group-stored", wire.AckOwner, []client.SendOption{client.Keep()}
	}
	m, members, sender := newGroupMeter(o.load()), newFleet(o.members, "m"), newFleet(1, "s")
	defer members.close()
	defer sender.close()
	t.Phase("joining")
	group := members.prefix
	if o.private {
		if err := o.makePrivate(ctx, own, group, members, sender); err != nil {
			return r, err
		}
	}
	if err := o.connect(ctx, t, m, members, sender); err != nil {
		return r, err
	}
	to := client.ToGroup(group)
	// A message that asks for its outcome makes the sender's node learn of all members. The first
	// stored one also opens the conversation.
	if _, err := sender.clients[0].SendTo(ctx, to, nil, opts...); err != nil {
		return r, fmt.Errorf("first message to the group: %w", err)
	}
	m.link = func(_, _ int, b []byte, _ func(client.Result)) error {
		_, err := sender.clients[0].SendToAsync(to, b, ack, 0, m.groupResult, opts...)
		if errors.Is(err, client.ErrOverloaded) {
			return errFull
		}
		return err
	}
	m.sending.Go(m.toGroup)
	err := t.wait(ctx, "warming up", o.warm)
	if err == nil {
		m.measure(&r, t.PIDs, func() { err = t.wait(ctx, "measuring", o.duration) })
	}
	m.finish(context.WithoutCancel(ctx), &r)
	if r.Send != nil {
		r.Send.Ack, r.Send.Placement, r.Send.Transport = ack.String(), Mix, t.Transport
	}
	r.count(members.moved.Load()+sender.moved.Load(), "session had to reconnect", "sessions had to reconnect", " meanwhile")
	return r, err
}

// connect logs in all clients. The group is named by the prefix of its members.
func (o *groupCommand) connect(ctx context.Context, t Target, m *meter, members, sender *fleet) error {
	group := members.prefix
	err := members.dial(ctx, &t, func(i int, cfg *client.Config) {
		cfg.Addrs = t.Addrs[i%len(t.Addrs):][:1]
		cfg.DialContext, cfg.DisableResume = sourceDialer(cfg.Addrs[0], i), !o.resume
		cfg.OnMessage = func(msg client.Message) {
			if len(msg.Payload) > 0 { // the first message is not measured
				m.received(i, msg.Payload)
			}
		}
		if o.keep {
			cfg.Sync = &client.Sync{}
		} else {
			cfg.Groups = []string{group}
		}
	})
	if err != nil {
		return err
	}
	err = sender.dial(ctx, &t, func(_ int, cfg *client.Config) {
		cfg.Addrs, cfg.Timeout, cfg.OnRefused = t.Addrs[:1], sendTimeout, m.groupResult
		cfg.OnMessage = func(client.Message) {} // its own messages, if it is a member
	})
	if err != nil || !o.keep {
		return err
	}
	g, all := errgroup.WithContext(ctx)
	g.SetLimit(dialAtOnce)
	for _, c := range append(sender.clients, members.clients...) {
		g.Go(func() error { return c.JoinForGood(all, group) })
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("join the group: %w", err)
	}
	return nil
}

// newGroupMeter returns a meter whose recipients all expect the messages of the first sender.
func newGroupMeter(o SendOptions) *meter {
	size := o.Size
	o.Size = 0 // the other senders need no buffer
	m := newMeter(o)
	m.size = size
	for _, r := range m.recipients {
		r.first = 0
	}
	return m
}

// groupResult notes why a message to the group failed. Its deliveries count as lost.
func (m *meter) groupResult(r client.Result) {
	if r.Err() != nil {
		m.note(r.Code)
	}
}

// toGroup sends each message to all recipients at once, until the run stops.
func (m *meter) toGroup() {
	payload, start := make([]byte, m.size), m.now()
	for seq := uint32(0); m.awaitGroup(); {
		now := m.now()
		due := now
		if m.rate > 0 {
			due = start + time.Duration(float64(seq)*float64(m.pairs)/m.rate*1e9)
		}
		if due > now {
			m.nap(min(max(due-now, leastNap), 50*time.Millisecond))
			continue
		}
		stamp{due: due, late: now - due, seq: seq}.put(payload)
		switch err := m.link(0, 0, payload, nil); {
		case errors.Is(err, errFull):
			m.nap(retryNap)
		case err != nil:
			m.broken(err)
			return
		default:
			seq++
			for _, r := range m.recipients {
				r.sent.Add(1)
			}
		}
	}
}

// awaitGroup waits until every recipient has room. It returns false when the run stops.
func (m *meter) awaitGroup() bool {
	for i, r := range m.recipients {
		for m.full(i) && !m.stopping.Load() {
			m.awaitRoom(r)
		}
	}
	return !m.stopping.Load()
}
