package kit

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"imroute/mesh/wire"
	"imroute/node/textfile"
)

// App is one run of imctl. Several goroutines may print at once. All else belongs to the goroutine
// that called Main.
type App struct {
	IO IOStreams

	// The global flags.
	Addrs     []string
	output    string
	Timeout   time.Duration
	Yes       bool
	token     string
	tokenFile string
	CA        string

	// Forced ends with the second signal: running work then ends at once.
	Forced context.Context

	stop      context.CancelCauseFunc // ends the command; set by Execute
	out       sync.Mutex              // held while writing the output
	unwritten atomic.Pointer[Failure] // the first error of the output
}

// defaultTimeout bounds every command that is not meant to run until it is stopped.
const defaultTimeout = 10 * time.Second

// Env reads an environment variable; "" if it is not set.
func (a *App) Env(key string) string {
	v, _ := a.IO.LookupEnv(key)
	return v
}

// Program is what a user types to run imctl again.
func (a *App) Program() string { return cmp.Or(a.IO.Program, "imctl") }

// Colour tells whether output may have colours. tty says whether it goes to a terminal.
func (a *App) Colour(tty bool) bool {
	return tty && a.Env("NO_COLOR") == "" && a.Env("TERM") != "dumb"
}

// Bounded returns a context that ends after --timeout.
func (a *App) Bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, a.Timeout)
}

// Confirm asks the user before a step that cannot be undone.
func (a *App) Confirm(ctx context.Context, question string) error {
	if a.Yes {
		return nil
	}
	if !a.IO.InTTY {
		return Fail("confirmation", "add --yes to continue without confirmation", "this needs a confirmation, and the input is no terminal: %s", question)
	}
	if _, err := fmt.Fprintf(a.IO.Err, "%s [y/N] ", Printable(question)); err != nil {
		return a.Written(err)
	}
	line, err := WithContext(ctx, func() (string, error) { return bufio.NewReader(a.IO.In).ReadString('\n') })
	if err != nil && line == "" {
		return Fail("confirmation", "add --yes to continue without confirmation", "no answer, so nothing was done")
	}
	switch strings.ToLower(strings.TrimSpace(line)) {
	case "y", "yes":
		return nil
	}
	return Fail("confirmation", "", "nothing was done")
}

// WithContext runs f and returns when f has ended or ctx has. f reads a terminal and cannot be
// interrupted, so its goroutine may end later: with its input or with the process.
func WithContext[T any](ctx context.Context, f func() (T, error)) (T, error) {
	type answer struct {
		v   T
		err error
	}
	got := make(chan answer, 1)
	go func() {
		v, err := f()
		got <- answer{v, err}
	}()
	select {
	case r := <-got:
		return r.v, r.err
	case <-ctx.Done():
		var zero T
		return zero, context.Cause(ctx)
	}
}

// withSignals returns a context that ends with the first signal. The second signal ends Forced.
// stop waits for the goroutine that listens.
func (a *App) withSignals(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	forced, force := context.WithCancel(context.Background())
	a.Forced, a.stop = forced, cancel
	ended := make(chan struct{})
	var listening sync.WaitGroup
	listening.Go(func() {
		for _, act := range []func(){func() { cancel(ErrInterrupted) }, force} {
			select {
			case <-a.IO.Signals: // a nil channel never delivers
				act()
			case <-ended:
				return
			}
		}
	})
	return ctx, func() {
		close(ended)
		listening.Wait()
		cancel(nil)
		force()
	}
}

// Interrupted tells whether a signal ended ctx.
func Interrupted(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ErrInterrupted) }

// maxFile is the most bytes of a file with settings.
const maxFile = 1 << 20

// ReadFile reads a file with settings: see textfile.Read.
func ReadFile(path string) ([]byte, error) { return textfile.Read(path, maxFile) }

// ReadSecret reads a file that holds one token or secret.
func ReadSecret(path string) (string, error) {
	b, err := ReadFile(path)
	if err != nil {
		return "", Fail("token", "", "cannot read the secret: %w", err)
	}
	t := strings.TrimSpace(string(b))
	if t == "" {
		return "", Fail("token", "", "the file %s is empty", path)
	}
	if strings.ContainsAny(t, "\r\n") {
		return "", Fail("token", "", "%s must hold one line with the token or secret, and nothing else", path)
	}
	return t, nil
}

// Group returns a command that only holds other commands.
func Group(use, short string, subs ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: use, Short: short,
		Args: cobra.ArbitraryArgs, RunE: runGroup,
	}
	c.AddCommand(subs...)
	return c
}

func runGroup(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cmd.Help()
	}
	return unknownCommand(cmd, args[0])
}

// Args checks the number of arguments. names describe them; the first min are required. A GROUP and
// a USER must have a valid name.
func Args(min int, names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, got []string) (err error) {
		switch {
		case len(got) < min:
			return Usage("usage: "+cmd.UseLine(), "%s is missing", names[len(got)])
		case len(got) > len(names) && givenSecrets(cmd) != "": // the shell may have split the secret
			return Usage("put the value of "+givenSecrets(cmd)+" in quotes; usage: "+cmd.UseLine(),
				"there is one argument too many, which may contain a password: %q takes %d", cmd.CommandPath(), len(names))
		case len(got) > len(names):
			return Usage("usage: "+cmd.UseLine(), "%q is one argument too many: %q takes %d", got[len(names)], cmd.CommandPath(), len(names))
		}
		for i, arg := range got {
			switch names[i] {
			case "GROUP":
				err = cmp.Or(err, CheckTo(wire.ToGroup, arg))
			case "USER":
				err = cmp.Or(err, CheckTo(wire.ToUser, arg))
			}
		}
		return err
	}
}

func NewApp(streams IOStreams) *App {
	if streams.In == nil {
		streams.In = strings.NewReader("")
	}
	if streams.Out == nil {
		streams.Out = io.Discard
	}
	if streams.Err == nil {
		streams.Err = io.Discard
	}
	if streams.LookupEnv == nil {
		streams.LookupEnv = func(string) (string, bool) { return "", false }
	}
	return &App{IO: streams, Timeout: defaultTimeout, output: outputTable}
}

// Pause waits for d. If ctx ends before, it returns the cause.
func Pause(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Wake signals on c, unless a signal already waits there.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func Absolute(path string) string {
	if p, err := filepath.Abs(path); err == nil {
		return p
	}
	return path
}
