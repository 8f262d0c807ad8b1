package talk

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/term"

	"imroute/cli/kit"
	"imroute/node/textfile"
)

// chatTypingEvery is the shortest time between two typing notices.
const chatTypingEvery = 2 * time.Second

// chatLines reads and prints lines, from a terminal or from plain streams. In a terminal, new
// messages do not disturb the line that is being typed.
type chatLines struct {
	read func() (string, error)

	mu  sync.Mutex
	out func(string)
}

// openChatLines returns plain streams.
func (o *chatOptions) openChatLines() *chatLines {
	input := textfile.NewItemReader(o.IO.In, largestPayload)
	r := bufio.NewReader(input)
	return &chatLines{
		read: func() (string, error) {
			input.Next()
			s, err := r.ReadString('\n')
			if _, tooLarge := errors.AsType[textfile.TooLargeError](err); tooLarge {
				return "", kit.Fail("too_large", "", "a line of the input cannot be sent: %w", err)
			}
			if s != "" {
				err = nil // the last line may have no line end
			}
			return s, err
		},
		out: func(s string) { o.Printf("%s\n", s) },
	}
}

// takeTerminal switches to the terminal, if there is one, before the first line is read. restore
// gives it back. Ctrl-C then ends the input and sends no signal. typing is called when keys are
// pressed, at most once every chatTypingEvery.
func (o *chatOptions) takeTerminal(l *chatLines, typing func()) (restore func(), err error) {
	in, inFile := o.IO.In.(*os.File)
	_, outFile := o.IO.Out.(*os.File)
	if o.AsJSON() || !o.IO.InTTY || !o.IO.OutTTY || !inFile || !outFile || runtime.GOOS == "windows" || o.Env("TERM") == "dumb" {
		return func() {}, nil
	}
	old, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return nil, kit.Fail("terminal", "pipe the input, or set TERM=dumb", "cannot take over the terminal: %w", err)
	}
	t := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{o.IO.In, o.IO.Out}, "> ")
	if w, h, err := term.GetSize(int(in.Fd())); err == nil {
		_ = t.SetSize(w, h) // without it, the width is 80 columns
	}
	var typed time.Time
	t.AutoCompleteCallback = func(string, int, rune) (string, int, bool) {
		if time.Since(typed) >= chatTypingEvery {
			typed = time.Now()
			typing()
		}
		return "", 0, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.read = t.ReadLine
	l.out = func(s string) {
		_, err := fmt.Fprintf(t, "%s\n", s)
		o.Written(err)
	}
	return func() { _ = term.Restore(int(in.Fd()), old) }, nil // nothing can be done about an error
}

// print writes one line. Calls must not overlap.
func (l *chatLines) print(s string) {
	l.mu.Lock()
	out := l.out
	l.mu.Unlock()
	out(s)
}

// next returns the next line, io.EOF at the end of the input (Ctrl-C or Ctrl-D in a terminal), or
// ctx's cause. After the end of ctx, it must not be called again.
func (l *chatLines) next(ctx context.Context) (string, error) {
	return kit.WithContext(ctx, func() (string, error) {
		s, err := l.read()
		if errors.Is(err, term.ErrPasteIndicator) {
			err = nil
		}
		return s, err
	})
}
