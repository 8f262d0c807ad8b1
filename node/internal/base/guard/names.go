package guard

import (
	"context"
	"log/slog"

	"imroute/mesh/wire"
)

// Named returns a logger that names nodes instead of giving their ids. Each line says under "node"
// which node writes it. nameOf must not wait for anybody who writes a line.
func Named(log *slog.Logger, self wire.NodeID, nameOf func(wire.NodeID) string) *slog.Logger {
	return slog.New(named{log.Handler(), self, nameOf})
}

type named struct {
	slog.Handler
	self   wire.NodeID
	nameOf func(wire.NodeID) string
}

func (n named) Handle(ctx context.Context, r slog.Record) error {
	out := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	out.AddAttrs(slog.String("node", n.nameOf(n.self)))
	r.Attrs(func(a slog.Attr) bool {
		if id, ok := a.Value.Any().(wire.NodeID); ok {
			a.Value = slog.StringValue(n.nameOf(id))
		}
		out.AddAttrs(a)
		return true
	})
	return n.Handler.Handle(ctx, out)
}

func (n named) WithAttrs(attrs []slog.Attr) slog.Handler {
	n.Handler = n.Handler.WithAttrs(attrs)
	return n
}

func (n named) WithGroup(name string) slog.Handler {
	n.Handler = n.Handler.WithGroup(name)
	return n
}
