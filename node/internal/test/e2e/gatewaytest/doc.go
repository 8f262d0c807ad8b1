// Package gatewaytest tests whole clusters as a device gateway uses them: a Go program that holds an id for each of
// its own connections, in a node or as a guest.
package gatewaytest
