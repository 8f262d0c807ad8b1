package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/dev"
	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

type sendCommand struct {
	runOptions
	load       SendOptions
	local, mix bool
	ack        string
}

func newSendCmd(a *kit.App) *cobra.Command {
	o := &sendCommand{App: a}
	c := &cobra.Command{
		Use: "send", Short: "Measure throughput and latency of messages between many clients",
		Long: `Send connects --pairs senders to one node and as many recipients to another. It measures messages per
second, latency and CPU time.

  --ack none          as fast as possible, with up to --window messages in flight per recipient
  --rate N            at a fixed rate; latency counts from the time at which a message was due
  --ack stored        as below, and the recipients are away: measures how fast messages are stored
  --ack owner|client  each sender keeps --window messages in flight (1 by default) and sends the
                      next one after each result; latency counts from sending to the result`,
		Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd.Context()) },
	}
	o.flags(c)
	o.tlsFlag(c)
	o.profilesFlag(c)
	o.jsonFlag(c)
	f := c.Flags()
	f.IntVar(&o.load.Pairs, "pairs", 100, "number of senders, and of recipients")
	f.IntVar(&o.load.Size, "size", 128, "payload size in bytes")
	f.BoolVar(&o.load.Spread, "spread", false, "each sender sends to all recipients in turn, not only to its own")
	f.IntVar(&o.load.Window, "window", 0, "messages in flight per pair (default: 32768 shared among the pairs, fewer for large messages; 1 with --ack owner or client)")
	f.Float64Var(&o.load.Rate, "rate", 0, "messages per second over all pairs (0: as fast as possible)")
	flagkind.Text(f, &o.ack, "ack", "none",
		"what senders wait for: none, owner (the recipient's SDK has it), client (its application has handled it) or stored")
	f.BoolVar(&o.local, "local", false, "senders and recipients on the same node")
	f.BoolVar(&o.mix, "mix", false, "senders and recipients spread over all nodes")
	c.MarkFlagsMutuallyExclusive("local", "mix")
	kit.OneOf(c, "ack", "none", "owner", "client", "stored")
	return c
}

func (o *sendCommand) run(ctx context.Context) (err error) {
	if o.load.Keep = o.ack == "stored"; o.load.Keep {
		o.load.Ack = wire.AckOwner
	} else if o.load.Ack, err = wire.ParseAckMode(o.ack); err != nil {
		return kit.Usage("", "--%w", err)
	}
	least := 2
	o.load.Placement = Across
	switch {
	case o.local:
		o.load.Placement, least = Local, 1
	case o.mix:
		o.load.Placement, least = Mix, 1
	}
	o.load.Warm, o.load.Duration = o.warm, o.duration
	if err := o.load.Validate(); err != nil { // before a cluster is started for nothing
		return kit.Usage("", "%w", err)
	}
	return o.drive(ctx, least, func(ctx context.Context, t Target, _ *dev.Cluster) (Result, error) {
		return Send(ctx, t, o.load)
	})
}

// Placements of senders and recipients.
const (
	Across = "across" // senders on the first node, recipients on the second
	Local  = "local"  // all on the first
	Mix    = "mix"    // over all nodes, in every combination
)

// SendOptions are the options of Send.
type SendOptions struct {
	Pairs     int // number of senders, and of recipients: 1 to MaxPairs, with Spread to MaxSpread
	Size      int // payload size in bytes, at least MinSize
	Spread    bool
	Window    int     // messages in flight per recipient (with Ack: per sender); 0: see DefaultWindow
	Rate      float64 // messages per second over all pairs; 0: as fast as possible
	Ack       wire.AckMode
	Keep      bool          // store the messages; with AckOwner. The recipients are away
	Placement string        // Across, Local or Mix
	Warm      time.Duration // warm-up time
	Duration  time.Duration // measured time
}

const (
	// MaxPairs bounds the memory of a run.
	MaxPairs = 8000
	// MaxSpread is the limit with Spread, where each recipient keeps records for each sender.
	MaxSpread = 1000
)

// DefaultWindow shares 32,768 messages among the pairs, with at most 8,192 per pair and no more
// than a recipient's queue holds. For acknowledged messages in a closed loop it is 1.
func DefaultWindow(o SendOptions) int {
	if o.Ack != wire.AckNone && o.Rate == 0 {
		return 1
	}
	w := min(max(32768/o.Pairs, 1), 8192)
	return max(min(w, (recipientBytes+min(recipientMore, flightBytes/o.Pairs))/(o.Size+frameBytes)), 1)
}

const (
	// recipientBytes is what the queue of a recipient always holds. More may be refused as
	// overloaded.
	recipientBytes = 160 << 10
	// recipientMore is what the queue may hold beyond that, from a reserve that all recipients of a
	// node share. More than flightBytes in flight would only wait longer.
	recipientMore = 1 << 20
	flightBytes   = 4 << 20
	// frameBytes is an upper bound for the size of a message without its payload.
	frameBytes = 96
)

// Validate returns an error that names the wrong option.
func (o SendOptions) Validate() error {
	switch {
	case o.Pairs < 1 || o.Pairs > MaxPairs:
		return fmt.Errorf("pairs is %d: want 1 to %d", o.Pairs, MaxPairs)
	case o.Spread && o.Pairs > MaxSpread:
		return fmt.Errorf("pairs is %d: with spread want 1 to %d", o.Pairs, MaxSpread)
	case o.Size < MinSize || o.Size > wire.MaxPayload:
		return fmt.Errorf("size is %d: want %d (each message is stamped) to %d bytes", o.Size, MinSize, wire.MaxPayload)
	case o.Window < 0 || o.Window > 1<<15:
		return fmt.Errorf("window is %d: want 1 to %d, or 0 for the default", o.Window, 1<<15)
	case int64(max(o.Window, 1))*int64(o.Pairs)*int64(o.Size) > 1<<30:
		return errors.New("window × pairs × size is more than 1 GiB in flight: lower one of them")
	case o.Rate < 0 || o.Rate > 1e8:
		return fmt.Errorf("rate is %g: want 1 to 100000000, or 0 for flat out", o.Rate)
	}
	return nil
}

// place returns the nodes of sender i and recipient i, out of n nodes.
func (o SendOptions) place(i, n int) (sender, recipient int) {
	switch o.Placement {
	case Across:
		return 0, 1
	case Mix:
		return i % n, i / n % n
	}
	return 0, 0
}

// sendTimeout bounds the time of a message.
const sendTimeout = 10 * time.Second

// Send measures messages between many clients. If ctx ends early, it returns what was measured
// until then, with ctx's cause.
func Send(ctx context.Context, t Target, o SendOptions) (Result, error) {
	r := Result{Name: "imroute-oneway", Pairs: o.Pairs, Size: o.Size, Cluster: t.Cluster}
	if o.Ack != wire.AckNone {
		r.Name = "imroute-ack-" + o.Ack.String()
	}
	if o.Keep {
		r.Name = "imroute-stored"
	}
	if o.Window == 0 {
		o.Window = DefaultWindow(o)
	}
	if err := checkFiles(2 * o.Pairs); err != nil {
		return r, err
	}
	m, senders, recipients := newMeter(o), newFleet(o.Pairs, "s"), newFleet(o.Pairs, "r")
	defer recipients.close()
	defer senders.close()
	if err := m.connect(ctx, t, o, senders, recipients); err != nil {
		return r, err
	}
	m.start()
	err := t.wait(ctx, "warming up", o.Warm)
	if err == nil {
		m.measure(&r, t.PIDs, func() { err = t.wait(ctx, "measuring", o.Duration) })
	}
	m.finish(context.WithoutCancel(ctx), &r)
	if r.Send != nil {
		r.Send.Ack, r.Send.Placement, r.Send.Transport = o.Ack.String(), o.Placement, t.Transport
	}
	r.count(senders.moved.Load()+recipients.moved.Load(), "session had to reconnect", "sessions had to reconnect", " meanwhile")
	return r, err
}

// connect logs in all clients, and links them to the meter.
func (m *meter) connect(ctx context.Context, t Target, o SendOptions, senders, recipients *fleet) error {
	flight := o.Window * (o.Size + 2*frameBytes)
	var opts []client.SendOption
	if o.Keep {
		opts = append(opts, client.Keep())
	} else if err := recipients.dial(ctx, &t, func(i int, cfg *client.Config) {
		_, node := o.place(i, len(t.Addrs))
		cfg.Addrs = t.Addrs[node : node+1]
		cfg.OnMessage = func(msg client.Message) { m.received(i, msg.Payload) }
	}); err != nil {
		return err
	}
	to := make([]string, o.Pairs)
	for i := range to {
		to[i] = recipients.id(i)
	}
	err := senders.dial(ctx, &t, func(i int, cfg *client.Config) {
		node, _ := o.place(i, len(t.Addrs))
		cfg.Addrs = t.Addrs[node : node+1]
		cfg.Timeout = sendTimeout
		cfg.QueueBytes = max(16<<20, 2*flight)
		cfg.OnRefused = func(r client.Result) { m.refused(i, r.ID.Counter, r.Code) }
	})
	if err != nil {
		return err
	}
	m.link = func(from, i int, b []byte, done func(client.Result)) error {
		_, err := senders.clients[from].SendToAsync(client.ToClient(to[i]), b, o.Ack, 0, done, opts...)
		if errors.Is(err, client.ErrOverloaded) {
			return errFull
		}
		return err
	}
	return nil
}
