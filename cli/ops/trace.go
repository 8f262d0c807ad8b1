package ops

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/admin"
)

func newTraceCmd(a *kit.App) *cobra.Command {
	q := admin.TraceQuery{For: admin.DefaultTrace}
	c := kit.AboutClient(&cobra.Command{
		Use: "trace CLIENT", SuggestFor: []string{"follow", "debug"}, Short: "Show what happens to each message from and to a client",
		Long: `Trace prints each step of the messages from and to a client, on all nodes: where a message went, who
refused it and why, when it was written and confirmed, and which result its sender received. It also prints
logins and disconnects. A user includes all devices. CLIENT may also be a group or a service.

Payloads are never shown. Tracing ends after the time of --for, or with this command. Until then,
each message of the client costs the nodes a little more.`,
		ValidArgsFunction: a.CompleteClients(1),
	}, func(ctx context.Context, id wire.ClientID) error {
		if q.For < time.Second || q.For > admin.MaxTrace {
			return kit.Usage("", "--for %v: want 1s to 1h", q.For)
		}
		q.Client = id
		return kit.UnlessInterrupted(a.FollowAdmin(ctx, func(ctx context.Context, c *admin.Client) error { return follow(ctx, a, c, q) }))
	})
	c.Flags().DurationVar(&q.For, "for", q.For, "how long to trace")
	return c
}

// follow prints steps until the time is over.
func follow(ctx context.Context, a *kit.App, c *admin.Client, q admin.TraceQuery) error {
	ends := time.Now().Add(q.For)
	var t tale
	return goOn(ctx, a, func(heard func()) error {
		err := c.Trace(ctx, q, func(s admin.TraceStep) error {
			heard()
			if a.AsJSON() {
				return a.Event(s, "")
			}
			for _, line := range t.lines(&s, q.For) {
				_ = a.Printf("%s\n", line) // see App.Written
			}
			return nil
		})
		if q.For = time.Until(ends); q.For <= 0 {
			a.Note("the time is over: nothing is traced any more")
			return errEnough
		}
		return err
	})
}

// tale puts the steps of a message under one heading.
type tale struct {
	id    string
	began time.Time // of the message with this id
}

func (t *tale) lines(s *admin.TraceStep, left time.Duration) (out []string) {
	switch s.Event {
	case admin.TraceBegan:
		return append(out, fmt.Sprintf("tracing on %s for %s; Ctrl-C ends that", kit.Plural(int(s.Count), "node", "nodes"), kit.Short(left)))
	case admin.TraceGap:
		return append(out, fmt.Sprintf("steps of node %s are missing: %s", s.Node, s.Text))
	}
	at := s.At.Local()
	if s.ID == "" {
		t.id = ""
		return append(out, fmt.Sprintf("%s  %s: %s on %s", at.Format(clockTime), s.Client, sessionText(s), s.Node))
	}
	if s.ID != t.id {
		to := s.To
		if s.Kind != "client" {
			to = s.Kind + " " + s.To
		}
		out = append(out, fmt.Sprintf("%s  %s to %s, %d bytes, ack %s, id %s", at.Format(clockTime), s.From, to, s.Size, s.Ack, s.ID))
		t.id, t.began = s.ID, at
	}
	return append(out, fmt.Sprintf("  %+9.2f ms  %s: %s", float64(at.Sub(t.began).Microseconds())/1000, s.Node, stepText(s)))
}

const clockTime = "15:04:05.000"

func sessionText(s *admin.TraceStep) string {
	switch {
	case s.Event == admin.TraceClose:
		return "session ended (" + why(s) + ")"
	case s.Event == admin.TraceRefused:
		return "refused (" + why(s) + ")"
	case s.Event == admin.TraceDropped:
		return "messages dropped (" + why(s) + ")"
	case s.Event == admin.TraceReplayed:
		return "replay (" + s.Text + ")"
	case s.Event == admin.TraceMissed:
		return "told of a gap (" + s.Text + ")"
	case s.Reason != "":
		return "login" + inSlotOf(s.Holder) + " refused (" + why(s) + ")"
	}
	return fmt.Sprintf("logged in from %s%s, epoch %d", s.Text, inSlotOf(s.Holder), s.Epoch)
}

func stepText(s *admin.TraceStep) string {
	switch s.Event {
	case admin.TraceReceived:
		return "received from " + s.From
	case admin.TraceSent:
		if s.Reason != "" {
			return "could not leave for " + s.Peer + " (" + why(s) + ")"
		}
		if s.Epoch == 0 {
			return "sent to " + s.Peer
		}
		return fmt.Sprintf("sent to %s, which holds %s under epoch %d", s.Peer, s.To, s.Epoch)
	case admin.TraceRefused:
		return "refused (" + why(s) + ")"
	case admin.TraceRetried:
		return "asking where " + s.To + " is now"
	case admin.TraceArrived:
		if s.Seq != 0 {
			return "arrived from the store, which " + s.Peer + " writes"
		}
		return "arrived from " + s.Peer
	case admin.TraceQueued:
		return "queued for the connection of " + s.Client
	case admin.TraceKept:
		return "kept for the next session of " + s.Client
	case admin.TraceWritten:
		return "written to " + s.Client
	case admin.TraceHandling:
		return "the handler of " + s.Client + " began"
	case admin.TraceHandled:
		return "the handler of " + s.Client + " ended: " + s.Text
	case admin.TraceAcknowledged:
		return "acknowledged by " + s.Client
	case admin.TraceDropped:
		if s.Code == wire.Unknown || s.Code == wire.Timeout {
			return "not confirmed by " + s.Client + " (" + why(s) + ")"
		}
		return "not delivered to " + s.Client + " (" + why(s) + ")"
	case admin.TraceTold:
		text := "told " + s.From + ": " + why(s)
		if s.Seq != 0 {
			text += fmt.Sprintf(", as message %d of the conversation", s.Seq)
		}
		if s.Count != 0 {
			text += fmt.Sprintf(", %s reached", kit.Plural(int(s.Count), "recipient", "recipients"))
		}
		return text
	}
	return s.Event // of a later version
}

func why(s *admin.TraceStep) string {
	switch {
	case s.Text == "":
		return s.Reason
	case s.Reason == "":
		return s.Text
	}
	return s.Reason + ": " + s.Text
}
