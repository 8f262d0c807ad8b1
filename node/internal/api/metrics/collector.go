package metrics

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"imroute/raftfsm/raftgroup"
)

// Values are the values of a node's parts at one moment.
type Values struct {
	descs   []*prometheus.Desc
	metrics []prometheus.Metric
}

type number interface {
	~int | ~int64 | ~uint32 | ~uint64 | ~float64
}

// Gauge adds a value that rises and falls.
func Gauge[N number](v *Values, name, help string, n N) {
	v.add(v.desc(name, help), prometheus.GaugeValue, float64(n))
}

// GaugeIf is Gauge for a value that the node does not always have. The metric is described even then.
func GaugeIf[N number](v *Values, known bool, name, help string, n N) {
	if desc := v.desc(name, help); known {
		v.add(desc, prometheus.GaugeValue, float64(n))
	}
}

// Counter adds a value that only rises.
func Counter[N number](v *Values, name, help string, n N) {
	v.add(v.desc(name, help), prometheus.CounterValue, float64(n))
}

// GaugeBy is Gauge with one value for each value of a label.
func GaugeBy[K comparable, N number](v *Values, name, help, label string, values map[K]N) {
	addBy(v, prometheus.GaugeValue, name, help, label, values)
}

// CounterBy is Counter with one value for each value of a label.
func CounterBy[K comparable, N number](v *Values, name, help, label string, values map[K]N) {
	addBy(v, prometheus.CounterValue, name, help, label, values)
}

func addBy[K comparable, N number](v *Values, kind prometheus.ValueType, name, help, label string, values map[K]N) {
	desc := v.desc(name, help, label)
	for key, n := range values {
		v.add(desc, kind, float64(n), fmt.Sprint(key))
	}
}

// Histogram adds a distribution of durations.
func Histogram(v *Values, name, help string, d raftgroup.Histogram) {
	v.addHistogram(v.desc(name, help), d)
}

// HistogramBy is Histogram with one distribution for each value of a label.
func HistogramBy[K comparable](v *Values, name, help, label string, values map[K]raftgroup.Histogram) {
	desc := v.desc(name, help, label)
	for key, d := range values {
		v.addHistogram(desc, d, fmt.Sprint(key))
	}
}

func (v *Values) addHistogram(desc *prometheus.Desc, d raftgroup.Histogram, labels ...string) {
	buckets, total := map[float64]uint64{}, uint64(0)
	for i, n := range d.Counts {
		if total += n; i < len(d.Bounds) {
			buckets[d.Bounds[i].Seconds()] = total
		}
	}
	m, err := prometheus.NewConstHistogram(desc, total, d.Sum.Seconds(), buckets, labels...)
	v.put(desc, m, err)
}

func (v *Values) desc(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc(name, help, labels, nil)
	v.descs = append(v.descs, d)
	return d
}

func (v *Values) add(desc *prometheus.Desc, kind prometheus.ValueType, n float64, labels ...string) {
	m, err := prometheus.NewConstMetric(desc, kind, n, labels...)
	v.put(desc, m, err)
}

// put adds a metric. An error becomes one that reports it to the reader.
func (v *Values) put(desc *prometheus.Desc, m prometheus.Metric, err error) {
	if err != nil {
		m = prometheus.NewInvalidMetric(desc, err)
	}
	v.metrics = append(v.metrics, m)
}

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) {
	var v Values
	m.read(&v)
	for _, d := range v.descs {
		ch <- d
	}
	for _, h := range m.collectors {
		h.Describe(ch)
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	var v Values
	m.read(&v)
	for _, one := range v.metrics {
		ch <- one
	}
	for _, h := range m.collectors {
		h.Collect(ch)
	}
}
