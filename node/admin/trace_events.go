package admin

// Events of a TraceStep, in the order in which a message passes them.
const (
	TraceReceived     = "received"     // the sender's node has the message
	TraceSent         = "sent"         // it left for its peer; with a code: it could not
	TraceRefused      = "refused"      // this node did not take the message
	TraceRetried      = "retried"      // the recipient is looked up before the next attempt
	TraceArrived      = "arrived"      // it came from another node, or from the store
	TraceQueued       = "queued"       // the message waits for the client's connection
	TraceWritten      = "written"      // it was written to the connection
	TraceHandling     = "handling"     // the handler of a Go program has started
	TraceHandled      = "handled"      // the text says how it ended: returned, refused, panicked or skipped
	TraceAcknowledged = "acknowledged" // the client has confirmed the message
	TraceDropped      = "dropped"      // it was queued, and the client did not get or confirm it
	TraceKept         = "kept"         // the client is between two sessions, and the next one can fetch the message
	TraceTold         = "told"         // the sender receives the outcome, which is the code

	TraceLogin = "login" // a client has logged in, or was refused
	TraceClose = "close" // its session has ended

	TraceReplayed = "replayed" // a session gets the messages that were kept for it
	TraceMissed   = "missed"   // its client learns that messages may be missing
)
