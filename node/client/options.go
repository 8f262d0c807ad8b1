package client

import (
	"cmp"
	"log/slog"
	"sync/atomic"

	"imroute/mesh/wire"
)

// No option is ignored in silence. A call refuses an option that it cannot carry out. Where the documentation has
// allowed the option and said that it has no effect, the call succeeds, and the Client logs a warning.

// useInMessage applies the options whose effect depends on the other ones, and on the recipient.
func (c *Client) useInMessage(f *wire.Frame, o *sendOptions) {
	switch {
	case o.keep != 0:
		if o.ack != wire.AckOwner {
			c.warnOnce(ackOfStored)
		}
		if o.once != 0 {
			c.warnOnce(onceOfStored)
		}
		o.ack = wire.AckOwner // the result says that the message is stored
	case o.once != 0 && (f.Kind == wire.ToClient || f.Kind == wire.ToUser): // other messages never arrive twice
		f.Kind, f.Once = wire.ToClient, 1 // nodes take Once only with this kind, which reaches a user's devices too
	}
	f.Ack = o.ack
}

// checkRequestOptions returns why a request cannot have these options, or nil.
func (c *Client) checkRequestOptions(o *sendOptions) error {
	var name string
	switch {
	case o.scheduling != scheduling{}:
		name = "Schedule or Unschedule"
	case o.terms.Data != "":
		name = "WithData"
	case o.keep != 0 && !o.keyed:
		name = "Keep"
	case len(o.refs) > 0:
		name = "PassOn"
	case o.terms.Exclusive:
		name = "Exclusive"
	case o.terms.StoppableBy != "":
		name = "StoppableBy"
	default:
		if o.ack != wire.AckOwner {
			c.warnOnce(ackOfRequest)
		}
		return nil
	}
	return wire.Errorf(wire.BadRequest, "a request cannot have the option %s, which is for stored messages: use Send", name)
}

// warning is about an option without an effect.
type warning uint8

const (
	ackOfStored warning = iota
	onceOfStored
	ackOfRequest
)

var warningTexts = [...]string{
	ackOfStored:  "the ack mode has no effect on a stored message: its result says that it is stored, and not that it was handled",
	onceOfStored: "AtMostOnce has no effect on a stored message: a recipient that fails to handle it gets it again",
	ackOfRequest: "WithAck has no effect on a request, which waits for its answer",
}

// warnings remembers which ones a Client has logged.
type warnings struct {
	log   *slog.Logger // Config.Logger as it was given; nil: slog.Default
	given atomic.Uint32
}

func (c *Client) warnOnce(w warning) {
	if bit := uint32(1) << w; c.warnings.given.Or(bit)&bit == 0 {
		cmp.Or(c.warnings.log, slog.Default()).Warn("an option is ignored", "client", c.cfg.Client, "hint", warningTexts[w])
	}
}
