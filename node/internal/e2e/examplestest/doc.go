// Package examplestest runs the examples of testdata/examples that are not written in Go: the
// client in Python, and the app of the tutorial. They talk to real nodes with tokens.
package examplestest
