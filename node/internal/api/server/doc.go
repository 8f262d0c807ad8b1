// Package server answers operators and back ends through the HTTP/JSON API of a node.
//
// The server does not know the node. It declares the Backend that it needs, and turns each request
// into one call of a method. The server itself adds:
//
//   - authentication, and limits on time and size
//   - checks that name the wrong field
//   - errors with a reason and a hint
//   - an audit line for each change
//   - an orderly shutdown
package server
