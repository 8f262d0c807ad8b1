// Package chattest covers edits, reactions, rooms and streams through the Go SDK and HTTP, in both stores.
package chattest
