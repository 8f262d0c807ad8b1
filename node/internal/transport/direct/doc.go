// Package direct lets the goroutine that has a lone frame write it, for nodes and for the Go SDK.
// Starting a writer for such a frame often wakes a thread, which costs more than the write.
//
// That goroutine has other work, so it must never wait for the peer: a Gate sees to that, below TLS
// and WebSocket. Rhythm and Budget decide when frames are better left to a writer, which gathers them.
package direct

// MaxBytes is the most that one direct write should carry.
const MaxBytes = 8 << 10
