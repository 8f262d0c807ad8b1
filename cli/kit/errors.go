package kit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"imroute/mesh/wire"
)

// Exit codes. Scripts rely on them, so their meaning never changes.
const (
	ExitOK       = 0 // done
	ExitError    = 1 // every error without a code of its own, wrong usage included
	ExitDegraded = 2 // "cluster health", "cluster status" or "route check": the cluster works, but something is missing or wrong
	ExitNotFound = 3 // no such client, node or token, or the recipient is offline
	ExitNoQuorum = 4 // no majority of voters answers: nothing was changed, try again later
	// "node start": "cluster restart" ended this node, and its supervisor should start it again.
	ExitRestart = 5
	// "node start --leave-on-stop": the node has stopped, but the cluster still counts on its vote.
	ExitStillVotes = 7
)

// Failure is an error as imctl shows it: what happened, what to do next, and the exit code.
type Failure struct {
	Exit  int
	Code  string // a word for programs; it never changes
	Text  string
	Hint  string
	Quiet bool // the output already says everything
	Cause error
}

func (f *Failure) Error() string { return f.Text }

func (f *Failure) Unwrap() error { return f.Cause }

// Fail returns a Failure with exit code 1.
func Fail(code, hint, format string, args ...any) *Failure {
	err := fmt.Errorf(format, args...)
	return &Failure{Exit: ExitError, Code: code, Text: err.Error(), Hint: hint, Cause: errors.Unwrap(err)}
}

// NotFound returns a Failure for something that does not exist.
func NotFound(hint, format string, args ...any) *Failure {
	f := Fail("not_found", hint, format, args...)
	f.Exit = ExitNotFound
	return f
}

// Degraded returns a Failure for a cluster that works, but not as it should.
func Degraded(hint, format string, args ...any) *Failure {
	f := Fail("degraded", hint, format, args...)
	f.Exit = ExitDegraded
	return f
}

// Usage returns a Failure for a wrong command line.
func Usage(hint, format string, args ...any) *Failure { return Fail("usage", hint, format, args...) }

// AsFailure turns any error into a Failure.
func AsFailure(err error, timeout string) *Failure {
	var f *Failure
	switch {
	case errors.As(err, &f):
		return f
	case errors.Is(err, context.DeadlineExceeded):
		return &Failure{Exit: ExitError, Code: "timeout", Text: "no answer within " + timeout, Hint: "raise --timeout, or ask another node with --addr", Cause: err}
	case errors.Is(err, ErrInterrupted), errors.Is(err, context.Canceled):
		return &Failure{Exit: ExitError, Code: "interrupted", Text: "interrupted", Cause: err}
	}
	return &Failure{Exit: ExitError, Code: "error", Text: err.Error(), Cause: err}
}

// ErrInterrupted is the cause of a context that a signal ended.
var ErrInterrupted = errors.New("interrupted")

// report writes a Failure to w: one JSON object, or "imctl: text" and a line that begins with
// "hint:".
func (f *Failure) report(w io.Writer, asJSON bool) {
	if f.Quiet {
		return
	}
	if asJSON {
		type body struct {
			Code    string `json:"code"`
			Message string `json:"message"`
			Hint    string `json:"hint,omitempty"`
			Exit    int    `json:"exit"`
		}
		_ = json.NewEncoder(w).Encode(map[string]body{"error": {f.Code, f.Text, f.Hint, f.Exit}}) // there is no other place to report to
		return
	}
	_, _ = fmt.Fprintf(w, "imctl: %s\n", PrintableLines(strings.TrimSpace(f.Text), "       "))
	if f.Hint != "" {
		_, _ = fmt.Fprintf(w, "hint: %s\n", PrintableLines(f.Hint, "      "))
	}
}

// CodeError turns a result code of the client protocol into a Failure.
func CodeError(c wire.Code, text, hint string) *Failure {
	f := &Failure{Exit: ExitError, Code: c.String(), Text: c.String(), Hint: hint}
	if text != "" && text != f.Text {
		f.Text += ": " + text
	}
	switch c {
	case wire.Offline:
		f.Exit = ExitNotFound
	case wire.Unavailable, wire.NoQuorum, wire.NotReady:
		f.Exit = ExitNoQuorum
	}
	return f
}
