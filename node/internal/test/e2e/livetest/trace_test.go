package livetest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/telemetry/trace"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// receiver is an OTLP receiver. It decodes with OpenTelemetry's own definitions.
type receiver struct {
	t  *testing.T
	mu sync.Mutex
	by map[string]*tracepb.Span // by service, node and name
}

func (r *receiver) ServeHTTP(_ http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(q.Body)
	var data tracepb.TracesData // encoded like an ExportTraceServiceRequest
	if err = errors.Join(err, proto.Unmarshal(body, &data)); err != nil || q.URL.Path != "/v1/traces" || q.Header.Get("Api-Key") != "secret" {
		r.t.Errorf("%s %v: %v", q.URL, q.Header, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, of := range data.ResourceSpans {
		var resource []string
		for _, a := range of.Resource.Attributes {
			resource = append(resource, a.Value.GetStringValue())
		}
		for _, s := range of.ScopeSpans[0].Spans {
			r.by[strings.Join(append(resource, s.Name), " ")] = s
		}
	}
}

// A sender's trace context reaches the recipient, and both nodes add a span to the trace.
func TestSpans(t *testing.T) {
	tier.Long(t, "waits in real time")
	r := &receiver{t: t, by: map[string]*tracepb.Span{}}
	srv := httptest.NewServer(r)
	t.Cleanup(srv.Close)
	env := map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": srv.URL, "OTEL_EXPORTER_OTLP_HEADERS": "api-key=secret"}
	c := testcluster.Parallel(t)
	n1, n2, _ := c.Three(func(cfg *node.Config) {
		testcluster.KeepLease(cfg)
		cfg.Spans = trace.ExportFrom(func(name string) string { return env[name] })
	})
	alice, bob := c.Dial("alice", n1), c.Dial("bob", n2)
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	for i, ack := range []wire.AckMode{wire.AckNone, wire.AckOwner} {
		text := fmt.Sprint("hello ", i)
		if _, err := alice.Send(c.Ctx, "bob", []byte(text), client.WithAck(ack), client.WithTrace(parent)); err != nil {
			t.Fatal(err)
		}
		if m := bob.Hears(text); m.Trace != parent {
			t.Errorf("the recipient got the trace context %q", m.Trace)
		}
	}
	c.Until("the spans of both nodes", func() error {
		r.mu.Lock()
		defer r.mu.Unlock()
		sent, delivered := r.by["imroute n1 imroute send"], r.by["imroute n2 imroute deliver"]
		if sent == nil || delivered == nil {
			return fmt.Errorf("only %v", r.by)
		}
		for _, s := range []*tracepb.Span{sent, delivered} {
			if fmt.Sprintf("%x %x", s.TraceId, s.ParentSpanId) != strings.ReplaceAll(parent[3:52], "-", " ") || len(s.SpanId) != 8 || bytes.Equal(s.SpanId, s.ParentSpanId) {
				t.Errorf("%v", s)
			}
			if s.EndTimeUnixNano < s.StartTimeUnixNano || len(s.Events) < 2 || s.Status.GetMessage() != "" {
				t.Errorf("%v", s)
			}
		}
		return nil
	})
}
