// Package metrics makes a node's values readable for Prometheus.
//
// The parts of the node count for themselves. Their values are read only when Prometheus asks, so
// nothing is counted twice and the hot path has no extra cost.
package metrics
