// Package tracing carries a trace from a caller's context to the context of the handler that gets its message,
// request or stream. With OpenTelemetry, give each node, guest and client a Propagator:
//
//	cfg.Propagator = tracing.From(propagation.TraceContext{})
//
// Only the W3C header traceparent travels, and neither tracestate nor baggage.
package tracing

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"imroute/mesh/wire"
)

// Header is the name of the HTTP header that has a trace context, in the form that net/http finds without an allocation.
const Header = "Traceparent"

// Propagator reads the trace of a context, and puts one into a context. It is safe for concurrent use.
//
// The zero Propagator keeps the traceparent as a plain value of the context. So a program that records no spans still
// continues a trace if its handlers pass their context to their own calls.
type Propagator struct{ library library }

// library is the propagator of a tracing library.
type library interface {
	inject(context.Context, *carrier)
	extract(context.Context, *carrier) context.Context
}

// Carrier has the methods of OpenTelemetry's propagation.TextMapCarrier.
type Carrier interface {
	Get(key string) string
	Set(key, value string)
	Keys() []string
}

// TextMapPropagator is satisfied by OpenTelemetry's propagators, whose C is propagation.TextMapCarrier.
type TextMapPropagator[C Carrier] interface {
	Inject(context.Context, C)
	Extract(context.Context, C) context.Context
}

// From returns the Propagator that uses p, which must read and write Header. It panics unless C is an interface with
// exactly the methods of Carrier.
func From[C Carrier](p TextMapPropagator[C]) Propagator {
	if _, fits := any(new(carrier)).(C); !fits {
		panic(fmt.Sprintf("tracing: the carrier of %T must be an interface with only Get, Set and Keys", p))
	}
	return Propagator{adapter[C]{p}}
}

type adapter[C Carrier] struct{ p TextMapPropagator[C] }

func (a adapter[C]) inject(ctx context.Context, c *carrier) { a.p.Inject(ctx, any(c).(C)) }

func (a adapter[C]) extract(ctx context.Context, c *carrier) context.Context {
	return a.p.Extract(ctx, any(c).(C))
}

// carrier keeps Header, and drops all other keys.
type carrier struct{ traceparent string }

// carriers spare a call without a trace the allocation.
var carriers = sync.Pool{New: func() any { return new(carrier) }}

func (c *carrier) Keys() []string { return []string{strings.ToLower(Header)} }

func (c *carrier) Get(key string) string {
	if strings.EqualFold(key, Header) {
		return c.traceparent
	}
	return ""
}

func (c *carrier) Set(key, value string) {
	if strings.EqualFold(key, Header) {
		c.traceparent = value
	}
}

type contextKey struct{}

// Inject returns the traceparent of ctx, or "" if it has no valid one.
func (p Propagator) Inject(ctx context.Context) string {
	if p.library == nil {
		traceparent, _ := ctx.Value(contextKey{}).(string)
		return traceparent
	}
	c := carriers.Get().(*carrier)
	defer carriers.Put(c)
	c.traceparent = ""
	if p.library.inject(ctx, c); !wire.ValidTrace(c.traceparent) {
		return ""
	}
	return c.traceparent
}

// Extract returns a context that ends with ctx and continues the trace of traceparent. If that is empty or not valid,
// it returns ctx.
func (p Propagator) Extract(ctx context.Context, traceparent string) context.Context {
	switch {
	case !wire.ValidTrace(traceparent):
		return ctx
	case p.library == nil:
		return context.WithValue(ctx, contextKey{}, traceparent)
	}
	return p.library.extract(ctx, &carrier{traceparent})
}
