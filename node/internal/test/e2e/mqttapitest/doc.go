// Package mqttapitest tries MQTT as back ends see it, over the HTTP API and in the event webhook. It has only tests.
package mqttapitest
