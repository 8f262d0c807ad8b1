package gatewaytest

import (
	"context"
	"net"
	"net/http"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/guest"
	"imroute/node/hold"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/internal/test/kit/tracingtest"
	"imroute/node/tracing"
	"imroute/testdata/kit/wait"
)

var library = tracing.From(tracingtest.Library{})

// traces has the trace of each call of a handler.
type traces chan string

func (seen traces) message(m node.Message) {
	seen <- tracingtest.Of(m.Context())
	m.Reply(nil)
}

func (seen traces) stream(ctx context.Context, _ net.Conn) { seen <- tracingtest.Of(ctx) }

func (seen traces) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	seen <- tracingtest.Of(r.Context())
}

func (seen traces) expect(t *testing.T, what, want string) {
	t.Helper()
	select {
	case got := <-seen:
		if got != want {
			t.Errorf("%s: the handler has the trace %q, want %q", what, got, want)
		}
	case <-time.After(wait.Patience):
		t.Fatalf("%s: no handler was called", what)
	}
}

func TestTraceReachesTheHandler(t *testing.T) {
	testcluster.EachStore(t, func(t *testing.T, c *testcluster.Cluster, store func(*node.Config)) {
		s := &site{c, c.Start(3, store, func(cfg *node.Config) {
			cfg.Discover = node.Discover{Mode: node.DiscoverOff, Cluster: siteCluster, Secret: siteSecret, Wait: time.Second}
			cfg.Propagator = library
		})}
		g, err := guest.Start(s.Ctx, guest.Config{
			Cluster: siteCluster, Secret: siteSecret, Join: []string{s.nodes[1].Addrs().Mesh}, ListenPacket: s.ListenPacket, Propagator: library,
		}, s.Log("guest"))
		s.Must(err)
		defer g.Close()
		api, err := admin.NewClient(admin.ClientConfig{
			Addrs: []string{s.nodes[0].Addrs().Admin}, Token: s.nodes[0].Parts().Secrets.Secrets().AdminToken,
			DialContext: s.DialContext, Propagator: library,
		})
		s.Must(err)
		defer api.Close()

		seen, traced := make(traces, 10), tracingtest.With(s.Ctx, tracingtest.Parent)
		for id, holder := range map[string]hold.IDs{"here": s.nodes[0], "there": s.nodes[1], "in-guest": g} {
			send := func(ctx context.Context, opts ...client.SendOption) {
				_, err := s.nodes[0].Send(ctx, id, nil, append(opts, patiently)...)
				s.Must(err)
			}
			send(traced, client.Keep())
			s.hold(holder, id, node.Handler{Sync: &node.Sync{}, Message: seen.message, Stream: seen.stream, HTTP: seen})
			seen.expect(t, id+": a message that was stored earlier", tracingtest.Parent)
			for ctx, want := range map[context.Context]string{traced: tracingtest.Parent, s.Ctx: ""} {
				send(ctx)
				seen.expect(t, id+": a live message", want)
				send(ctx, client.Keep())
				seen.expect(t, id+": a stored message", want)
				reply, err := g.Request(ctx, client.ToClient(id), nil, patiently)
				if seen.expect(t, id+": a request", want); err != nil || reply.Trace != want {
					t.Errorf("%s: the reply has the trace %q, want %q: %v", id, reply.Trace, want, err)
				}
				stream, err := s.nodes[0].Dial(ctx, id)
				s.Must(err)
				seen.expect(t, id+": a stream", want)
				_ = stream.Close() // its handler has returned
				get, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+id+"/", nil)
				s.Must(err)
				response, err := s.nodes[0].Transport().RoundTrip(get)
				s.Must(err)
				s.Must(response.Body.Close())
				seen.expect(t, id+": HTTP to the id", want)
				_, err = api.Request(ctx, admin.Request{To: id, Payload: new("")})
				s.Must(err)
				seen.expect(t, id+": a request over HTTP", want)
				_, err = api.Send(ctx, admin.SendRequest{To: id, Payload: new(""), Keep: true})
				s.Must(err)
				seen.expect(t, id+": a stored message over HTTP", want)
			}
		}

		worker := s.dialAt(2, client.Config{Client: "worker", Propagator: library})
		_, err = worker.Serve(s.Ctx, "prices", func(ctx context.Context, _ client.Request) ([]byte, error) {
			seen <- tracingtest.Of(ctx)
			return nil, nil
		})
		s.Must(err)
		reply, err := s.nodes[0].Request(traced, client.ToService("prices"), nil, patiently)
		if seen.expect(t, "a request to a service", tracingtest.Parent); err != nil || reply.Trace != tracingtest.Parent {
			t.Errorf("the service's reply has the trace %q: %v", reply.Trace, err)
		}
	})
}

// A program without a tracing library continues a trace through the context of its handler.
func TestTracePassesAProgramWithoutAPropagator(t *testing.T) {
	testcluster.Virtual(t, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Found("n1")
		bob := c.Dial("bob", n)
		_, err := n.Hold(c.Ctx, "relay", node.Handler{Message: func(m node.Message) { _, _ = n.Send(m.Context(), "bob", m.Payload) }})
		c.Must(err)
		_, err = bob.Send(c.Ctx, "relay", []byte("hi"), client.WithTrace(tracingtest.Parent))
		c.Must(err)
		if got := bob.Hears("hi").Trace; got != tracingtest.Parent {
			t.Errorf("the trace is %q", got)
		}
	})
}
