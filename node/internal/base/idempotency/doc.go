// Package idempotency has what makes a repeated call take effect once: the order of a caller's changes (Call), and
// the ids of messages that are sent over HTTP.
package idempotency
