// Package mqttclienttest covers what imroute adds to MQTT: logins, permissions, direct messages, presence and limits.
package mqttclienttest
