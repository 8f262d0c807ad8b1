package client

import (
	"time"

	"imroute/mesh/wire"
)

// Schedule stores the message now, and sends it at due by the cluster's clock: never earlier, and only once. A time in the
// past means at once. It implies Keep, and Send returns wire.Stored without a Seq. The payload has at most 64 KiB, and due
// is at most ten years away. The zero time is refused.
//
// The message replaces a waiting one with the same key and recipient. All Go programs, servers and back ends share
// their keys, whereas each other user has their own. An id that schedules a message to itself has an alarm, which
// arrives from hold.StoredSender.
func Schedule(key string, due time.Time) SendOption {
	return func(o *sendOptions) { o.keep, o.scheduling = 1, scheduling{key: key, due: wire.DueOf(due)} }
}

// Unschedule makes Send remove the waiting message with this key and recipient, instead of sending one. The payload must
// be empty. Result.Count is 1 if a message was removed, and 0 if there was none or it has been sent already.
func Unschedule(key string) SendOption {
	if key == "" {
		return Schedule(key, time.Time{}) // which is refused for its key
	}
	return func(o *sendOptions) { o.keep, o.scheduling = 1, scheduling{removes: key} }
}

// scheduling has the fields of a frame that Schedule and Unschedule set.
type scheduling struct {
	key, removes string
	due          uint64
}
