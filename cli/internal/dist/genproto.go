//go:build pin

package main

// Pebble's package for errors requires a version of google.golang.org/genproto from before that module
// was split. A program that imports imroute/node and gRPC then finds gRPC's packages in two modules, and
// "go mod tidy" fails. This import is never compiled. It keeps a later version in go.mod, which such a
// program inherits.
import _ "google.golang.org/genproto/googleapis/type/date"
