// Package backoff computes the pauses between the attempts at something that keeps failing.
package backoff

import (
	"math/rand/v2"
	"time"
)

// Jitter spreads a pause at random, so that callers that failed together do not retry together.
type Jitter uint8

const (
	None   Jitter = iota // exactly the pause
	Below                // from half of the pause to all of it
	Around               // from half of the pause to one and a half times it
)

// Policy describes pauses that double from First up to Max. Jitter applies after that limit. A
// Policy has no state: the caller counts its attempts, and goroutines may share one.
type Policy struct {
	First, Max time.Duration
	Jitter     Jitter
	Random     func() float64 // uniform in [0,1); nil: rand.Float64
}

// Pause returns the pause after attempt number try, counted from 0.
func (p Policy) Pause(try int) time.Duration {
	d := p.Max
	if p.First <= p.Max>>try { // shifting First instead could overflow
		d = p.First << try
	}
	switch p.Jitter {
	case Below:
		return d/2 + p.upTo(d/2)
	case Around:
		return d/2 + p.upTo(d)
	default:
		return d
	}
}

func (p Policy) upTo(d time.Duration) time.Duration {
	random := p.Random
	if random == nil {
		random = rand.Float64
	}
	return time.Duration(random() * float64(d))
}
