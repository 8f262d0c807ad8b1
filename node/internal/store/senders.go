package store

import "time"

// SenderMemory is how long a store knows a sender whose last message was deleted, counted from that
// message. Until then a repeat of it is answered Gone. Later it would be stored anew.
const SenderMemory = 24 * time.Hour

// IdleSenders is a page of the search for senders that a store need not know any more.
type IdleSenders struct {
	Ops  []Op   // a Retire for each of them
	Kept int    // the other senders of the page
	Next uint64 // where the next page begins; 0: this was the last one
}
