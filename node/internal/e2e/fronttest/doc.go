// Package fronttest tests what imroute adds to MQTT, on whole nodes: logins, permissions, direct
// messages, presence, limits and operation. Package conformance tests the standards.
package fronttest
