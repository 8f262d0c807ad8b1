// Package batchtest counts the round trips and bytes of calls that cover many recipients or conversations. It has
// only tests.
package batchtest
