package store

import "errors"

// Failure is an error of the database, or of the way to it. Its text is for operators: it names
// servers and says what to do. It never contains a password.
type Failure struct {
	// Cause is for clients. It names no host and no user.
	Cause string
	// Refused means that the server rejected the transaction: nothing of it was stored, and an
	// immediate repeat would fail, too.
	Refused bool
	// Unreachable means that this node has no connection to a server that can write.
	Unreachable bool

	text string
	err  error
}

func (f *Failure) Error() string { return "the database for stored conversations: " + f.text }
func (f *Failure) Unwrap() error { return f.err }

// Explained returns f with its text for operators. err is its cause, or nil.
func Explained(f Failure, text string, err error) *Failure {
	f.text, f.err = text, err
	return &f
}

// FailureOf returns the Failure in an error, or nil.
func FailureOf(err error) *Failure {
	f, _ := errors.AsType[*Failure](err)
	return f
}
