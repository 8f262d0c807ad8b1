package trace

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
)

// TestExportHidesPassword: the log says that spans are dropped, and does not show the password for
// the receiver.
func TestExportHidesPassword(t *testing.T) {
	var log bytes.Buffer
	p := NewSpans(Export{URL: "http://me:secret@127.0.0.1:0/v1/traces"}, "n1", slog.New(slog.NewTextHandler(&log, nil)))
	p.add(&Step{Event: admin.TraceReceived, Parent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"})
	ended, end := context.WithCancel(t.Context())
	end()
	p.Run(ended)
	if out := log.String(); !strings.Contains(out, "spans are dropped") || strings.Contains(out, "secret") {
		t.Error(out)
	}
}

func TestSpansFollowTheConventionsForMessaging(t *testing.T) {
	for _, c := range []struct {
		steps []Step
		want  string
	}{
		{[]Step{{Event: admin.TraceReceived}, {Event: admin.TraceTold, Code: wire.Delivered}}, "imroute send, SPAN_KIND_PRODUCER, imroute bob send send "},
		{[]Step{{Event: admin.TraceReceived}, {Event: admin.TraceTold, Code: wire.Offline}}, "imroute send, SPAN_KIND_PRODUCER, imroute bob send send offline"},
		{[]Step{{Event: admin.TraceWritten}}, "imroute deliver, SPAN_KIND_CONSUMER, imroute bob deliver process "},
	} {
		c.steps[0].To = "bob"
		s := span(c.steps, func(time.Duration) uint64 { return 1 })
		has := map[string]string{}
		for _, a := range s.Attributes {
			has[a.Key] = a.Value.GetStringValue()
		}
		got := fmt.Sprintf("%s, %s, %s %s %s %s %s", s.Name, s.Kind, has["messaging.system"], has["messaging.destination.name"],
			has["messaging.operation.name"], has["messaging.operation.type"], has["error.type"])
		if got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

// TestExportDecodesHeaders: OpenTelemetry prescribes percent-encoded values.
func TestExportDecodesHeaders(t *testing.T) {
	env := map[string]string{"OTEL_EXPORTER_OTLP_HEADERS": "Authorization=Basic%20a+b==, share = 100%"}
	h := ExportFrom(func(name string) string { return env[name] }).Headers
	if h.Get("Authorization") != "Basic a+b==" || h.Get("share") != "100%" {
		t.Error(h)
	}
}

// TestLostSpansAreReported: the count of lost spans survives a round in which no message ends.
func TestLostSpansAreReported(t *testing.T) {
	p := NewSpans(Export{URL: "http://127.0.0.1:0"}, "n1", slog.New(slog.DiscardHandler))
	for i := range uint64(maxSpans + 3) {
		p.add(&Step{
			Event: admin.TraceReceived, At: clock.Now(), ID: wire.MessageID{Counter: i + 1}, Ack: wire.AckClient,
			Parent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
		})
	}
	if messages, _ := p.take(false); len(messages) > 0 {
		t.Fatalf("%d messages have ended", len(messages))
	}
	if _, lost := p.take(true); lost != 3 {
		t.Errorf("%d spans are lost, want 3", lost)
	}
}

// TestLateStepDelaysNoSpan: a message has ended, even if a cause was recorded after its result.
func TestLateStepDelaysNoSpan(t *testing.T) {
	for name, steps := range map[string][]Step{
		"sent":    {{Event: admin.TraceReceived, At: 1}, {Event: admin.TraceTold, At: 3}, {Event: admin.TraceSent, At: 2}},
		"written": {{Event: admin.TraceAcknowledged, At: 1}, {Event: admin.TraceTold, At: 2}, {Event: admin.TraceWritten, At: 3}},
	} {
		l := Log{Spans: NewSpans(Export{URL: "http://127.0.0.1:0"}, "n1", slog.New(slog.DiscardHandler))}
		began := clock.Now() - 2*spanQuiet
		for _, s := range steps {
			s.Ack, s.Parent = wire.AckClient, "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
			l.AddAt(s, began+s.At)
		}
		if messages, _ := l.Spans.take(false); len(messages) != 1 {
			t.Errorf("%s: %d spans have ended, want 1", name, len(messages))
		}
	}
}
