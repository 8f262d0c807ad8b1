// Package chattest has only tests. They use a chat through the Go SDK and the HTTP API of real nodes, with
// both stores.
package chattest
