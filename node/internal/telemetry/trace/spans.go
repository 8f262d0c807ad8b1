package trace

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/base/clock"
)

// Limits of Spans.
const (
	maxSpans   = 4096 // that wait; further messages get none
	maxEvents  = 64   // of a span
	maxBatch   = 512  // spans in one request
	spanQuiet  = time.Second
	spanEnd    = time.Minute     // the longest time-out of a message
	exportWait = 2 * time.Second // half of what a node takes to end at most
)

// Spans sends one span for each message with a trace context to an OTLP receiver. The span lasts
// from the first step of the message on this node to the last one. Its events are the steps.
//
// The official exporter would add 8 MB and 17 modules to the program, most of them for gRPC.
type Spans struct {
	to   *exporter
	node string
	log  *slog.Logger

	mu   sync.Mutex // locked after that of the Log
	open map[wire.MessageID][]Step
	lost int // messages without room
}

// NewSpans returns nil if e names no receiver, or one that cannot be used; it logs why. Run sends
// the spans.
func NewSpans(e Export, node string, log *slog.Logger) *Spans {
	if e.URL == "" {
		return nil
	}
	for _, why := range e.ignored {
		log.Warn("a variable of OpenTelemetry is ignored", "err", why)
	}
	to, err := newExporter(e)
	if err != nil {
		log.Error("no spans are exported", "err", err)
		return nil
	}
	return &Spans{to: to, node: node, log: log, open: map[wire.MessageID][]Step{}}
}

func (p *Spans) add(s *Step) {
	_, _, sampled := parse(s.Parent)
	p.mu.Lock()
	defer p.mu.Unlock()
	steps := p.open[s.ID]
	switch {
	case !sampled:
	case steps == nil && len(p.open) >= maxSpans:
		p.lost++
	case len(steps) < maxEvents:
		i := len(steps)
		for i > 0 && steps[i-1].At > s.At {
			i--
		}
		p.open[s.ID] = slices.Insert(steps, i, *s)
	}
}

// Run sends spans until ctx ends, and then the remaining ones. A receiver that does not answer
// costs spans, and never a message.
func (p *Spans) Run(ctx context.Context) {
	if p == nil {
		return
	}
	defer p.to.client.CloseIdleConnections()
	// Requests may go on for exportWait after the end of ctx.
	requests, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var watch sync.WaitGroup
	defer watch.Wait()
	defer cancel()
	watch.Go(func() {
		select {
		case <-ctx.Done():
			clock.Sleep(requests, exportWait)
			cancel()
		case <-requests.Done():
		}
	})

	works := true
	for goesOn := true; goesOn; {
		goesOn = clock.Sleep(ctx, spanQuiet)
		messages, lost := p.take(!goesOn)
		if len(messages) == 0 {
			continue
		}
		unsent, err := p.send(requests, ctx, messages)
		if err != nil && works || lost > 0 {
			p.log.Warn("spans are dropped: look at the receiver that OTEL_EXPORTER_OTLP_ENDPOINT names", "dropped", lost+unsent, "err", err)
		}
		works = err == nil
	}
}

// send exports a span for each message. After an error it drops the rest, and returns their number.
func (p *Spans) send(ctx, running context.Context, messages [][]Step) (unsent int, err error) {
	now, wall := clock.Now(), time.Now()
	nanos := func(at time.Duration) uint64 { return uint64(wall.Add(at - now).UnixNano()) }
	unsent = len(messages)
	for batch := range slices.Chunk(messages, maxBatch) {
		var spans []*tracepb.Span
		for _, steps := range batch {
			spans = append(spans, span(steps, nanos))
		}
		if err := p.to.send(ctx, running, export(&p.to.cfg, p.node, spans)); err != nil {
			return unsent, err
		}
		unsent -= len(batch)
	}
	return 0, nil
}

// take removes the messages that have ended, or all. It returns their steps, and the number of
// messages that found no room.
func (p *Spans) take(all bool) (messages [][]Step, lost int) {
	now := clock.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, steps := range p.open {
		if all || ended(steps, now) {
			delete(p.open, id)
			messages = append(messages, steps)
		}
	}
	if len(messages) > 0 { // otherwise Run reports nothing
		lost, p.lost = p.lost, 0
	}
	return messages, lost
}

// ended tells whether no more steps of a message are to be expected.
func ended(steps []Step, now time.Duration) bool {
	last := &steps[len(steps)-1]
	quiet := now - last.At
	switch last.Event {
	case admin.TraceTold, admin.TraceRefused, admin.TraceDropped, admin.TraceAcknowledged, admin.TraceKept:
	case admin.TraceWritten:
		answered := func(s Step) bool { return s.Event == admin.TraceAcknowledged && s.Client == last.Client }
		if last.Ack == wire.AckClient && !slices.ContainsFunc(steps, answered) {
			return quiet > spanEnd
		}
	default:
		if last.Ack != wire.AckNone {
			return quiet > spanEnd
		}
	}
	return quiet > spanQuiet
}

// parse splits a traceparent: 00-TRACE-SPAN-FLAGS. It tells whether that is valid, and whether the
// trace is recorded.
func parse(parent string) (trace, span []byte, sampled bool) {
	if !wire.ValidTrace(parent) {
		return nil, nil, false
	}
	trace, err1 := hex.DecodeString(parent[3:35])
	span, err2 := hex.DecodeString(parent[36:52])
	flags, err3 := strconv.ParseUint(parent[53:55], 16, 8)
	return trace, span, err1 == nil && err2 == nil && err3 == nil && flags&1 != 0
}

// export is a request of OTLP, which has the fields of TracesData.
func export(cfg *Export, node string, spans []*tracepb.Span) *tracepb.TracesData {
	resource := attributes("service.name", cfg.Service, "service.instance.id", cmp.Or(cfg.resource["service.instance.id"], node))
	for _, name := range slices.Sorted(maps.Keys(cfg.resource)) {
		if name != "service.name" && name != "service.instance.id" {
			resource = append(resource, attributes(name, cfg.resource[name])...)
		}
	}
	return &tracepb.TracesData{ResourceSpans: []*tracepb.ResourceSpans{{
		Resource:   &resourcepb.Resource{Attributes: resource},
		ScopeSpans: []*tracepb.ScopeSpans{{Scope: &commonpb.InstrumentationScope{Name: "imroute"}, Spans: spans}},
	}}}
}

// span has the steps of one message on this node.
func span(steps []Step, nanos func(time.Duration) uint64) *tracepb.Span {
	first, last := &steps[0], &steps[len(steps)-1]
	operation, operationType, kind := "deliver", "process", tracepb.Span_SPAN_KIND_CONSUMER
	if first.Event == admin.TraceReceived {
		operation, operationType, kind = "send", "send", tracepb.Span_SPAN_KIND_PRODUCER
	}
	p := &tracepb.Span{
		SpanId: make([]byte, 8), Name: "imroute " + operation, Kind: kind,
		StartTimeUnixNano: nanos(first.At), EndTimeUnixNano: nanos(last.At),
		Attributes: attributes(
			"messaging.system", "imroute", "messaging.message.id", first.ID.String(), "messaging.destination.name", first.To,
			"messaging.operation.name", operation, "messaging.operation.type", operationType,
		),
	}
	p.TraceId, p.ParentSpanId, _ = parse(first.Parent)
	_, _ = rand.Read(p.SpanId) // it never fails
	for _, s := range steps {
		code := ""
		if s.Code != wire.None {
			code = s.Code.String()
		}
		p.Events = append(p.Events, &tracepb.Span_Event{TimeUnixNano: nanos(s.At), Name: s.Event, Attributes: attributes("code", code, "text", s.Text)})
	}
	if !good[last.Code] {
		p.Status = &tracepb.Status{Code: tracepb.Status_STATUS_CODE_ERROR, Message: last.Code.String()}
		p.Attributes = append(p.Attributes, attributes("error.type", last.Code.String())...)
	}
	return p
}

// good are the codes of steps that did not fail.
var good = map[wire.Code]bool{wire.None: true, wire.Delivered: true, wire.Stored: true, wire.Accepted: true, wire.OK: true}

// attributes takes names and values in turn, and leaves out empty values.
func attributes(pairs ...string) (out []*commonpb.KeyValue) {
	for p := range slices.Chunk(pairs, 2) {
		if p[1] != "" {
			out = append(out, &commonpb.KeyValue{Key: p[0], Value: &commonpb.AnyValue{Value: &commonpb.AnyValue_StringValue{StringValue: p[1]}}})
		}
	}
	return out
}
