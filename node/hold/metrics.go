package hold

import "github.com/prometheus/client_golang/prometheus"

// metric reads one value from statistics of the type S.
type metric[S any] struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(S) float64
}

func gauge[S any](name, help string, value func(S) float64) metric[S] {
	return metric[S]{prometheus.NewDesc(name, help, nil, nil), prometheus.GaugeValue, value}
}

func counter[S any](name, help string, value func(S) float64) metric[S] {
	return metric[S]{prometheus.NewDesc(name, help, nil, nil), prometheus.CounterValue, value}
}

func gaugeBy[S any](name, help, label string, value func(S) float64) metric[S] {
	return metric[S]{prometheus.NewDesc(name, help, []string{label}, nil), prometheus.GaugeValue, value}
}

func counterBy[S any](name, help, label string, value func(S) float64) metric[S] {
	return metric[S]{prometheus.NewDesc(name, help, []string{label}, nil), prometheus.CounterValue, value}
}

var handlerMetrics = []metric[HandlerStats]{
	gauge("imroute_handler_ids", "Ids that this program holds.",
		func(s HandlerStats) float64 { return float64(s.IDs) }),
	gauge("imroute_handler_waiting_messages", "Messages that this program's ids have received and not started to handle.",
		func(s HandlerStats) float64 { return float64(s.Waiting) }),
	counter("imroute_handler_messages_total", "Messages whose handler in this program has ended.",
		func(s HandlerStats) float64 { return float64(s.Handled) }),
	counter("imroute_handler_refused_total", "Messages that a handler of this program has refused.",
		func(s HandlerStats) float64 { return float64(s.Refused) }),
	counter("imroute_handler_skipped_total", "Messages that this program has dropped or returned before their handler began.",
		func(s HandlerStats) float64 { return float64(s.Skipped) }),
	counter("imroute_handler_panics_total", "Panics in the handlers of this program.",
		func(s HandlerStats) float64 { return float64(s.Panics) }),
	counter("imroute_handler_seconds_total", "Time in this program's handlers of messages.",
		func(s HandlerStats) float64 { return s.HandlerTime.Seconds() }),
}

var kindMetrics = []metric[KindStats]{
	gaugeBy("imroute_kind_ids", "Ids of a kind that this node's program holds.", "kind",
		func(s KindStats) float64 { return float64(s.IDs) }),
	gaugeBy("imroute_kind_waiting_messages", "Messages that those ids have received and not started to handle.", "kind",
		func(s KindStats) float64 { return float64(s.Waiting) }),
	counterBy("imroute_kind_starts_total", "Ids of a kind that this node's program has opened.", "kind",
		func(s KindStats) float64 { return float64(s.Starts) }),
	counterBy("imroute_kind_failed_starts_total", "Ids of a kind that this node's program has failed to open.", "kind",
		func(s KindStats) float64 { return float64(s.FailedStarts) }),
	counterBy("imroute_kind_panics_total", "Panics in the opening and the handlers of a kind.", "kind",
		func(s KindStats) float64 { return float64(s.Panics) }),
	counterBy("imroute_kind_messages_total", "Messages whose handler has ended, by kind.", "kind",
		func(s KindStats) float64 { return float64(s.Handled) }),
	counterBy("imroute_kind_handler_seconds_total", "Time in those handlers.", "kind",
		func(s KindStats) float64 { return s.HandlerTime.Seconds() }),
}

// Metrics returns the values of Handlers and Kinds for Prometheus.
func (p *program) Metrics() prometheus.Collector { return collector{p} }

type collector struct{ program *program }

func (collector) Describe(to chan<- *prometheus.Desc) {
	for _, m := range handlerMetrics {
		to <- m.desc
	}
	for _, m := range kindMetrics {
		to <- m.desc
	}
}

func (c collector) Collect(to chan<- prometheus.Metric) {
	collect(to, handlerMetrics, c.program.Handlers())
	for pattern, stats := range c.program.Kinds() {
		collect(to, kindMetrics, stats, pattern)
	}
}

func collect[S any](to chan<- prometheus.Metric, metrics []metric[S], stats S, labels ...string) {
	for _, m := range metrics {
		to <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(stats), labels...) // a pattern is valid UTF-8
	}
}
