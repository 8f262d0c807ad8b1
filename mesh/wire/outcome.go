package wire

// Outcome is how a message ended, as reported to its sender.
type Outcome struct {
	Code   Code
	Node   string // name of the recipient's node; empty if no single node answered
	Text   string // for people; may be empty
	Count  uint32 // of a broadcast: recipients reached
	Missed Missed // of a broadcast: recipients not reached

	Seq, At uint64 // of a stored message: its number in the conversation, and among all changes
	Claim   string // of an open message: ClaimWon, ClaimHeld or ClaimEnded
}
