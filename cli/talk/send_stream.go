package talk

import (
	"context"
	"io"
	"time"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

// streamInput sends the input as one stored message that grows.
func (o *sendOptions) streamInput(ctx context.Context, to client.Address, text string, opts []client.SendOption) error {
	if !o.keep || text != "-" {
		return kit.Usage("", `--stream needs --keep, and "-" as the TEXT`)
	}
	cfg, err := o.Config(ctx)
	if err != nil {
		return err
	}
	cfg.ManualAck, cfg.OnMessage = true, func(client.Message) {} // messages of others are not for it
	c, err := o.Dial(ctx, cfg)
	if err != nil {
		return err
	}
	began := time.Now()
	seq, err := o.copyInput(ctx, c, to, opts)
	_ = kit.Close(ctx, c) // the stream has its result
	if kit.Interrupted(ctx) && err != nil {
		return interruptedCall("message", "what was sent stays, and is marked as incomplete")
	}
	r := client.Result{Code: wire.Stored, Seq: seq, RTT: time.Since(began)}
	if err != nil {
		why := wire.ErrorOf(err, wire.Unknown)
		r.Code, r.Text = why.Code, why.Text
	}
	return o.show(r, err)
}

// copyInput returns the number of the message. After an error, that is left to end as incomplete.
func (o *sendOptions) copyInput(ctx context.Context, c *client.Client, to client.Address, opts []client.SendOption) (uint64, error) {
	s, err := c.Stream(ctx, to, append(opts, withinLimit(o.Timeout, nil))...)
	if err != nil {
		return 0, err
	}
	if _, err := kit.WithContext(ctx, func() (int64, error) { return io.Copy(s, o.IO.In) }); err != nil {
		return s.Seq(), err
	}
	return s.Seq(), s.Close()
}
