package talk

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

type serveOptions struct {
	kit.LoginOptions
	concurrency int
}

func newServeCmd(a *kit.App) *cobra.Command {
	o := &serveOptions{App: a}
	c := &cobra.Command{
		Use: "serve SERVICE [-- PROGRAM [ARG]...]", Short: "Run an instance of a service until Ctrl-C: echo requests, or run a program for each",
		Long: `Serve answers requests to a service. The cluster spreads requests over all instances. Without a
PROGRAM, each request is answered with its own payload. With one, each request runs the program:
its input is the request, IMROUTE_FROM is the sender, and its output is the answer. If the program
fails, the requester gets fault 100 and the program's error output. A program is killed when the
requester stops waiting.`,
		Args: func(cmd *cobra.Command, got []string) error {
			switch dash := cmd.ArgsLenAtDash(); {
			case len(got) == 0 || dash == 0:
				return kit.Usage("usage: "+cmd.UseLine(), "SERVICE is missing")
			case len(got) > 1 && dash != 1:
				return kit.Usage("put \"--\" before the program: "+cmd.UseLine(), "%q is one argument too many", got[1])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args[0], args[1:]) },
	}
	o.Flags(c)
	c.Flags().Lookup("as").Usage = "client id to log in as (default: SERVICE/ and a random part)"
	c.Flags().IntVar(&o.concurrency, "concurrency", 64, "most requests at a time")
	return c
}

// programFault is the fault code of a failed program.
const programFault = 100

func (o *serveOptions) run(ctx context.Context, service string, program []string) error {
	if err := kit.CheckTo(wire.ToService, service); err != nil {
		return err
	}
	if o.concurrency < 1 || o.concurrency > wire.MaxServiceLoad {
		return kit.Usage("", "--concurrency %d: want 1 to %d", o.concurrency, wire.MaxServiceLoad)
	}
	if len(program) > 0 {
		if _, err := exec.LookPath(program[0]); err != nil {
			return kit.Fail("program", "name an executable file, with its path if it is not in PATH", "cannot run the program: %w", err)
		}
	}
	o.As = cmp.Or(o.As, service+"/"+kit.Anonymous())
	o.Lists.Join = &[]string{"service:" + service}
	cfg, err := o.Config(ctx)
	if err != nil {
		return err
	}
	cfg.OnState = o.showState
	return o.Session(ctx, cfg, func(ctx context.Context, c *client.Client) error {
		return o.serve(ctx, c, service, o.handler(program))
	})
}

func (o *serveOptions) serve(ctx context.Context, c *client.Client, service string, h client.Handler) error {
	begin, cancel := o.Bounded(ctx)
	defer cancel()
	s, err := c.Serve(begin, service, h, client.WithConcurrency(o.concurrency))
	if err != nil {
		if kit.Interrupted(ctx) {
			return nil
		}
		if w, ok := errors.AsType[*wire.Error](err); ok {
			return kit.CodeError(w.Code, w.Text, "")
		}
		return err
	}
	o.Event(serveEvent{Event: "serving", Client: o.As, Service: service}, "* serving %s as %s\n", service, o.As)
	select {
	case <-ctx.Done():
		err = kit.UnlessInterrupted(context.Cause(ctx))
	case <-s.Done():
		w, _ := errors.AsType[*wire.Error](s.Err())
		err = kit.CodeError(w.Code, w.Text, "")
	case <-c.Done():
		err = o.Ended(c.Err())
	}
	return cmp.Or(err, kit.Close(ctx, s))
}

// serveEvent is one line of "client serve --output json".
type serveEvent struct {
	Event   string `json:"event"` // connected, waiting, closed, serving or request
	Client  string `json:"client,omitempty"`
	Service string `json:"service,omitempty"`
	Node    string `json:"node,omitempty"`
	From    string `json:"from,omitempty"`
	ID      string `json:"id,omitempty"`
	Fault   uint32 `json:"fault,omitempty"`
	Text    string `json:"text,omitempty"`
}

func (o *serveOptions) showState(s client.State) {
	o.Event(serveEvent{Event: s.Kind.String(), Client: o.As, Node: s.Node, Text: s.Text}, "* %s\n", s.String())
}

// handler answers requests.
func (o *serveOptions) handler(program []string) client.Handler {
	return func(ctx context.Context, r client.Request) ([]byte, error) {
		answer, err := r.Payload, error(nil)
		if len(program) > 0 {
			answer, err = runProgram(ctx, program, r)
		}
		e := serveEvent{Event: "request", Service: r.Service, From: r.From, ID: r.ID.String()}
		failed := ""
		var f *client.Fault
		switch {
		case errors.As(err, &f):
			e.Fault, e.Text = f.Code, f.Text
			failed = " (" + f.Error() + ")"
		case err != nil:
			e.Fault, e.Text = client.FaultTimeout, "killed: the requester stopped waiting"
			if ctx.Err() == context.Canceled {
				e.Fault, e.Text = client.FaultInternal, "killed: the service is stopping"
			}
			failed = " (" + e.Text + ")"
		}
		o.Event(e, "%s: %s%s\n", r.From, kit.PayloadText(r.Payload), failed)
		return answer, err
	}
}

func runProgram(ctx context.Context, program []string, r client.Request) ([]byte, error) {
	cmd := exec.CommandContext(ctx, program[0], program[1:]...)
	cmd.WaitDelay = time.Second
	cmd.Env = append(os.Environ(), "IMROUTE_FROM="+r.From, "IMROUTE_SERVICE="+r.Service)
	cmd.Stdin = bytes.NewReader(r.Payload)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err() // killed because the requester stopped waiting
		}
		text := cmp.Or(strings.TrimSpace(errs.String()), err.Error())
		return nil, &client.Fault{Code: programFault, Text: text[:min(len(text), wire.MaxText)]}
	}
	return out.Bytes(), nil
}
