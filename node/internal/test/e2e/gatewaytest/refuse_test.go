package gatewaytest

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
)

// refuseAsTold accepts an empty message, and refuses any other with its payload as the reason.
func refuseAsTold(m node.Message) {
	switch text := string(m.Payload); text {
	case "":
	case "fault":
		m.ReplyFault(&client.Fault{Code: 502, Text: text})
	default:
		m.Refuse(errors.New(text))
	}
}

func (s *site) checkRefusals(id string) {
	t, from, handled := s.T, s.nodes[0], client.WithAck(wire.AckClient)
	for _, text := range []string{"broken pipe", "fault"} {
		if r, err := from.Send(s.Ctx, id, []byte(text), handled); resultCode(err) != wire.Refused || r.Text != text {
			t.Errorf("%s: %s: %+v, %v", id, text, r, err)
		}
		_, err := from.Request(s.Ctx, client.ToClient(id), []byte(text))
		if fault, ok := errors.AsType[*client.Fault](err); !ok || fault.Text != text {
			t.Errorf("%s: a request: %v", id, err)
		}
		r, err := s.API(from).Send(s.Ctx, admin.SendRequest{To: id, Payload: &text, Ack: admin.AckClient})
		if err != nil || r.Code != wire.Refused || r.Text != text {
			t.Errorf("%s: over HTTP: %+v, %v", id, r, err)
		}
	}
	long := strings.Repeat("€", 1000)
	if r, _ := from.Send(s.Ctx, id, []byte(long), handled); len(r.Text) < wire.MaxStatusText-2 || !utf8.ValidString(r.Text) {
		t.Errorf("%s: a long reason: %+v", id, r)
	}
	if r, err := from.Send(s.Ctx, id, nil, handled); r.Code != wire.Delivered {
		t.Errorf("%s: after the refusals: %v", id, err)
	}
}

func TestSenderLearnsOfARefusal(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.placements(func(id string, holder hold.IDs) {
			s.hold(holder, id, node.Handler{Message: refuseAsTold, Groups: []string{"fleet"}})
			s.checkRefusals(id)
		})
		cfg, user := testcluster.DialConfig("ordinary", s.nodes[2])
		cfg.OnMessage = refuseAsTold
		s.Must(s.TryDial(cfg, user))
		s.checkRefusals("ordinary")

		sender := s.hold(s.nodes[2], "sender", node.Handler{})
		r, _ := sender.SendTo(s.Ctx, client.ToGroup("fleet"), []byte("no"), client.WithAck(wire.AckClient))
		if r.Count != 0 || r.Missed != 3 {
			t.Errorf("to a group: %+v", r)
		}
	})
}

func TestRefusalCarriesNoTextPastTheHook(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1", func(cfg *node.Config) {
			cfg.Hooks.BeforeMessage = func(context.Context, *node.PendingMessage) error { return nil }
		})
		cfg, user := testcluster.DialConfig("screened", n)
		cfg.OnMessage = refuseAsTold
		c.Must(c.TryDial(cfg, user))
		r, _ := c.Dial("ann", n).Send(c.Ctx, "screened", []byte("spam"), client.WithAck(wire.AckClient))
		if r.Code != wire.Refused || strings.Contains(r.Text, "spam") {
			t.Errorf("got %+v, want a refusal without the client's text", r)
		}
	})
}

func TestIDThatServesOnlyHTTPSaysWhyItRefuses(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const want = "no handler for messages"
		onlyHTTP := node.Handler{HTTP: http.NotFoundHandler()}
		open := func(context.Context, *node.Held) (node.Handler, error) { return onlyHTTP, nil }
		check := func(id string) {
			for _, from := range s.nodes {
				_, err := from.Request(s.Ctx, client.ToClient(id), nil)
				s.Must(testcluster.IsError(err, want))
				_, err = from.Request(s.Ctx, client.ToClient(id), nil, client.KeepOnce("key"))
				s.Must(testcluster.IsError(err, want))
				for _, ack := range []wire.AckMode{wire.AckOwner, wire.AckClient} {
					_, err = from.Send(s.Ctx, id, nil, client.WithAck(ack))
					s.Must(testcluster.IsError(err, want))
				}
				if reply := s.askHTTP(s.API(from), admin.Request{To: id, Payload: new("")}); !strings.Contains(reply.Text, want) {
					t.Errorf("over HTTP, %s answers %+v", id, reply)
				}
			}
		}
		s.placements(func(id string, holder hold.IDs) {
			s.hold(holder, id, onlyHTTP)
			check(id)
		})
		s.Must(s.nodes[0].Declare(s.Ctx, node.Kind{Pattern: "site-*", Open: open}))
		check("site-1")

		s.hold(s.nodes[0], "page", onlyHTTP)
		for _, at := range s.nodes[:2] {
			refused := make(chan client.Result, 1)
			cfg, sender := testcluster.DialConfig("hasty", at)
			cfg.OnRefused = func(r client.Result) { refused <- r }
			s.Must(s.TryDial(cfg, sender))
			_, err := sender.Send(s.Ctx, "page", nil, client.WithAck(wire.AckNone))
			s.Must(err)
			s.Must(testcluster.IsError((<-refused).Err(), want))
			s.Must(sender.Close(s.Ctx))
		}
	})
}
