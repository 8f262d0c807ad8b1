package gatewaytest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
)

// echo replies with the sender and the payload, and fails for the payload "fail".
func echo(m node.Message) {
	if string(m.Payload) == "fail" {
		m.ReplyFault(&client.Fault{Code: 404, Text: "no such \xff part"})
	} else {
		m.Reply(fmt.Appendf(nil, "%s:%s", m.From, m.Payload))
	}
}

func (s *site) askHTTP(api *admin.Client, q admin.Request) admin.Reply {
	s.T.Helper()
	reply, err := api.Request(s.Ctx, q)
	if err != nil {
		s.T.Errorf("asking %s: %v", q.To, err)
	}
	return reply
}

func (s *site) expectReply(api *admin.Client, q admin.Request, want string) admin.Reply {
	s.T.Helper()
	reply := s.askHTTP(api, q)
	if got, err := reply.Bytes(); err != nil || string(got) != want || reply.Result != "ok" {
		s.T.Errorf("%s replied %.40q (%s, %v), want %.40q", q.To, got, reply.Result, err, want)
	}
	return reply
}

func (s *site) beginHTTPRequest(ctx context.Context, api *admin.Client, id, text string) func() wire.Code {
	return begin(func() error {
		reply, err := api.Request(ctx, admin.Request{To: id, Payload: &text, TimeoutMS: 30_000})
		if err == nil {
			_, err = reply.Bytes()
		}
		return err
	})
}

func TestHTTPRequestReachesEveryRecipient(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		api := s.API(s.nodes[0])
		ids := []string{"pump-7", "bob/phone", "bob"}
		s.placements(func(id string, holder hold.IDs) {
			s.hold(holder, id, node.Handler{Message: echo})
			ids = append(ids, id)
		})
		s.Must(s.nodes[2].Declare(s.Ctx, node.Kind{Pattern: "pump-*", Open: func(context.Context, *node.Held) (node.Handler, error) {
			return node.Handler{Message: echo}, nil
		}}))
		s.dialAt(1, client.Config{Client: "bob/phone", OnMessage: echo})
		shop := s.Dial("shop", s.nodes[2])
		shop.Serves("prices", testcluster.Echo("prices"))

		large := strings.Repeat("x", 500_000)
		for _, id := range ids {
			if from := s.expectReply(api, admin.Request{To: id, Payload: new("hi")}, "api:hi").From; !strings.HasPrefix(from, id) {
				t.Errorf("the reply of %s is from %q", id, from)
			}
			s.expectReply(api, admin.Request{To: id, From: "shop", PayloadB64: new("/w==")}, "shop:\xff")
			s.expectReply(api, admin.Request{To: id, Payload: &large}, "api:"+large)
			failed := s.askHTTP(api, admin.Request{To: id, Payload: new("fail")})
			if failed.Code != wire.Refused || failed.Fault != 404 || failed.Text != "no such \ufffd part" || failed.Payload != nil {
				t.Errorf("the fault of %s: %+v", id, failed)
			}
		}
		s.expectReply(api, admin.Request{Kind: "service", To: "prices", Payload: new("tea")}, "prices:api:tea")
		s.expectReply(s.API(s.nodes[2]), admin.Request{Kind: "service", To: "prices", From: "shop", Payload: new("")}, "prices:shop:")
	})
}

// Nobody confirms such an answer, so its result is not delivered. Neither is it a failure.
func TestAnswerToAnHTTPRequestIsOK(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.dialAt(1, client.Config{Client: "bob", OnMessage: echo, OnRefused: func(r client.Result) { t.Error(r) }})
		for _, n := range s.nodes[:2] {
			s.expectReply(s.API(n), admin.Request{To: "bob", Payload: new("hi")}, "api:hi")
		}
		time.Sleep(30 * time.Second)
		s.Must(isCount(int(s.nodes[1].Parts().Router.Stats().Outcomes.Read()[wire.OK]), 2))
		recent, err := s.Admin.Recent(s.Ctx)
		s.Must(err)
		var messages, failures uint32
		for _, step := range recent.Steps {
			messages, failures = messages+step.Messages, failures+step.Failures
		}
		if messages == 0 || failures > 0 {
			t.Errorf("the charts show %d messages and %d failures", messages, failures)
		}
	})
}

func TestHTTPRequestSaysWhyThereIsNoReply(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		api := s.API(s.nodes[0])
		s.hold(s.nodes[1], "silent", node.Handler{Message: func(node.Message) {}})
		s.hold(s.nodes[1], "deaf", node.Handler{})
		for want, requests := range map[wire.Code][]admin.Request{
			wire.Offline: {{To: "absent"}, {To: "silent", Kind: "service"}, {To: "silent", Tenant: "acme"}},
			wire.Timeout: {{To: "silent", TimeoutMS: 700}},
			wire.Refused: {{To: "deaf"}},
		} {
			for _, q := range requests {
				q.Payload = new("hi")
				if reply := s.askHTTP(api, q); reply.Code != want || reply.Payload != nil || reply.RTTUS > 700_000 {
					t.Errorf("%+v: %+v, want %v", q, reply, want)
				}
			}
		}
		_, err := api.Request(s.Ctx, admin.Request{Kind: "group", To: "hall", Payload: new("hi")})
		s.Must(testcluster.IsError(err, "client or service"))

		began := time.Now()
		lost := s.beginHTTPRequest(s.Ctx, api, "silent", "hi")
		s.Kill(s.nodes[1])
		s.expect("a request to a holder that has crashed", lost(), wire.Unknown)
		if took := time.Since(began); took > 15*time.Second {
			t.Errorf("the caller waited for %v", took)
		}
	})
}

func TestHangingUpCancelsAnHTTPRequest(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		api := s.API(s.nodes[0])
		s.placements(func(id string, holder hold.IDs) {
			c := newHalfOpen()
			s.holdBlocked(holder, id, c, node.Handler{Message: c.write})
			ctx, hangUp := context.WithCancel(s.Ctx)
			before := s.beginHTTPRequest(s.Ctx, api, id, "before")
			cancelled := s.beginHTTPRequest(ctx, api, id, "cancelled")
			after := s.beginHTTPRequest(s.Ctx, api, id, "after")
			hangUp()
			cancelled()
			time.Sleep(100 * time.Millisecond)
			s.Must(c.Close())
			s.expect(id+": an earlier request", before(), wire.OK)
			s.expect(id+": a later request", after(), wire.OK)
			s.expectWritten(id, c, "block", "before", "after")
		})
	})
}

func TestConcurrentHTTPRequestsGetTheirOwnReplies(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.hold(s.nodes[1], "pump", node.Handler{Message: echo})
		s.Dial("worker", s.nodes[1]).Serves("slow", func(_ context.Context, r client.Request) ([]byte, error) {
			time.Sleep(10 * time.Millisecond)
			return r.Payload, nil
		}, client.WithConcurrency(1))
		var callers sync.WaitGroup
		for i := range 30 {
			api, text := s.API(s.nodes[i%3]), fmt.Sprint(i)
			callers.Go(func() { s.expectReply(api, admin.Request{To: "pump", Payload: &text}, "api:"+text) })
			callers.Go(func() { s.expectReply(api, admin.Request{Kind: "service", To: "slow", Payload: &text}, text) })
		}
		callers.Wait()
	})
}

func TestHTTPRequestIsAnsweredAfterAReconnect(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		bob := s.Dial("bob", s.nodes[1], s.nodes[2])
		at := s.Named(bob.State().Node)
		asked := s.beginHTTPRequest(s.Ctx, s.API(s.nodes[0]), "bob", "hi")
		m := bob.Hears("hi")
		s.Stop(at)
		bob.Sees("another node", testcluster.ConnectedElsewhere(at))
		m.Reply(nil)
		s.expect("the request", asked(), wire.OK)
	})
}

func TestHTTPRequestWithAKeyCountsOnce(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		var counter committing
		s.Must(s.nodes[1].Declare(s.Ctx, counter.kind()))
		add := admin.Request{To: "counter-1", Payload: new(""), Key: "order-17", TimeoutMS: 30_000}
		for _, n := range s.nodes {
			s.expectReply(s.API(n), add, "1")
		}
		api := s.API(s.nodes[0])
		add.From = "shop" // each sender has its own keys
		s.expectReply(api, add, "2")

		s.hold(s.nodes[1], "stateless", node.Handler{Message: echo})
		add.To = "stateless"
		if reply := s.askHTTP(api, add); reply.Code != wire.Refused || !strings.Contains(reply.Text, "with a key") {
			t.Errorf("an id without state: %+v", reply)
		}
		add.Kind = "service"
		_, err := api.Request(s.Ctx, add)
		s.Must(testcluster.IsError(err, "not for a service"))
	})
}
