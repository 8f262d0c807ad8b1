// Package examplestest runs the example client in Python and the app of the tutorial against nodes with tokens.
package examplestest
