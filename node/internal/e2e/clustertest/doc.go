// Package clustertest covers MQTT beside the SDK, back ends, private groups and the calls of operators.
package clustertest
