package metrics

import (
	"errors"
	"log/slog"
	"net"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Metrics are the metrics of one node.
type Metrics struct {
	ConfirmTerm prometheus.Observer // seconds of each round that confirmed the leader's term
	Takeover    prometheus.Observer // seconds that a login waited for the former owner to be fenced

	registry   *prometheus.Registry // of this node alone: tests run several nodes in one process
	collectors []prometheus.Collector
	read       func(*Values)
}

// New returns the metrics that read adds at each request. Several readers may call it at once. It
// must add the same metrics each time, and must not block.
func New(read func(*Values)) *Metrics {
	m := &Metrics{registry: prometheus.NewRegistry(), read: read}
	histogram := func(name, help string, first float64) prometheus.Observer {
		h := prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: name, Help: help, Buckets: prometheus.ExponentialBuckets(first, 2, 16),
		})
		m.collectors = append(m.collectors, h)
		return h
	}
	m.ConfirmTerm = histogram("imroute_confirm_term_seconds", "Time of each round that confirmed the leader's term.", 50e-6)
	m.Takeover = histogram("imroute_takeover_wait_seconds", "Time a login waited until the client's former owner was fenced.", 500e-6)
	return m
}

// Register makes the values readable, with those of the Go runtime and the process.
func (m *Metrics) Register() error {
	return errors.Join(
		m.registry.Register(m), m.registry.Register(collectors.NewGoCollector()),
		m.registry.Register(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})),
	)
}

// Handler serves the metrics in Prometheus' text formats, to a few readers at a time. A metric that
// cannot be read is logged and left out.
func (m *Metrics) Handler(log *slog.Logger) http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{
		ErrorLog: errorLog{slog.NewLogLogger(log.Handler(), slog.LevelWarn)}, ErrorHandling: promhttp.ContinueOnError,
		MaxRequestsInFlight: 4,
	})
}

// errorLog leaves out failed writes. A reader that has given up would cause a line for each metric.
type errorLog struct{ promhttp.Logger }

func (l errorLog) Println(parts ...any) {
	for _, part := range parts {
		if err, ok := part.(error); ok && errors.As(err, new(*net.OpError)) {
			return
		}
	}
	l.Logger.Println(parts...)
}
