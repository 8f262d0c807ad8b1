// Package tracingtest has a tracing library for tests, with the signatures of OpenTelemetry's.
package tracingtest

import "context"

// Parent is a valid traceparent.
const Parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

// TextMapCarrier is the library's own type, like that of OpenTelemetry.
type TextMapCarrier interface {
	Get(key string) string
	Set(key, value string)
	Keys() []string
}

type spanKey struct{}

// With returns a context that has a span of the library.
func With(ctx context.Context, traceparent string) context.Context {
	return context.WithValue(ctx, spanKey{}, traceparent)
}

// Of returns the span of a context, or "".
func Of(ctx context.Context) string {
	traceparent, _ := ctx.Value(spanKey{}).(string)
	return traceparent
}

// Library is the propagator.
type Library struct{}

func (Library) Inject(ctx context.Context, c TextMapCarrier) {
	if traceparent := Of(ctx); traceparent != "" {
		c.Set("traceparent", traceparent)
		c.Set("tracestate", "vendor=1")
	}
}

func (Library) Extract(ctx context.Context, c TextMapCarrier) context.Context {
	return With(ctx, c.Get("traceparent"))
}
