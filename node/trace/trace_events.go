package trace

// Events of a TraceStep, in the order in which a message passes them.
const (
	Received     = "received"     // the sender's node has the message
	Sent         = "sent"         // it left for its peer; with a code: it could not
	Refused      = "refused"      // this node did not take the message
	Retried      = "retried"      // the recipient is looked up before the next attempt
	Arrived      = "arrived"      // it came from another node, or from the store
	Queued       = "queued"       // the message waits for the client's connection
	Written      = "written"      // it was written to the connection
	Acknowledged = "acknowledged" // the client has confirmed the message
	Dropped      = "dropped"      // it was queued, and the client did not get or confirm it
	Kept         = "kept"         // the client is between two sessions, and the next one can fetch the message
	Told         = "told"         // the sender hears the outcome, which is the code

	Login = "login" // a client has logged in, or was refused
	Close = "close" // its session has ended

	Replayed = "replayed" // a session gets the messages that were kept for it
	Missed   = "missed"   // its client learns that messages may be missing
)
