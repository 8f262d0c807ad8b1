// Package clustertest tests MQTT beside the rest of a cluster: clients of the SDK, back ends,
// private groups and the calls of operators. It has only tests.
package clustertest
