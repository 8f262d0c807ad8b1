// Package handler carries out what connected clients ask for: login, renewal, sending, joining,
// watching and subscribing, through the SDKs and through MQTT.
//
// The gateway owns the connections and calls Clients for each frame. Clients asks the policy
// (package access), and passes the frame to the router, the coordinator or presence. Start with
// clients.go. On a node with hooks, hooks.go stands in front of it.
package handler
