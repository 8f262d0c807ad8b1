package wire

// What has become of a stored message, in the claim of the result of a status frame.
const (
	MessageWaiting   = "waiting"   // its recipient has not finished it, or an operator has it tried again
	MessageDone      = "done"      // its recipient has handled it, or marked it as read
	MessageFailed    = "failed"    // it has been set aside, and perhaps discarded
	MessageExpired   = "expired"   // it was older than its recipient allows, and no handler has got it
	MessageCancelled = "cancelled" // it has been cancelled or recalled
)
