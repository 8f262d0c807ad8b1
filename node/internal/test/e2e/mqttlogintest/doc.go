// Package mqttlogintest tries password files and ACL files on real nodes, and compares them with Mosquitto.
// It has only tests.
package mqttlogintest
