// Package server answers operators and back ends through the HTTP/JSON API of a node.
//
// Each endpoint is one route in the files routes_*.go. Its handler checks the arguments and calls
// api.Service. The server adds:
//
//   - authentication, and limits on time and size
//   - checks that name the wrong field
//   - errors with a reason and a hint
//   - an audit line for each change
//   - an orderly shutdown
//
// A route also describes itself. TestOpenAPI makes node/admin/openapi.yaml from the routes, so the program
// contains that file and no generator.
package server
