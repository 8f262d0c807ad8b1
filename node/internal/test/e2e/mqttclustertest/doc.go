// Package mqttclustertest covers how MQTT works with the SDK, back ends, private groups and the calls of operators.
package mqttclustertest
