package talk

import (
	"context"
	"errors"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

type requestOptions struct {
	sendOptions
	toClient bool
}

func newRequestCmd(a *kit.App) *cobra.Command {
	o := &requestOptions{App: a}
	c := &cobra.Command{
		Use: "request SERVICE TEXT|-", Short: "Send a request to a service and print the answer",
		Long: `Request sends one request to one instance of a service, or to a client with --client, and prints
the answer. TEXT may be "-" to read the request from the input. The exit code is 3 if no instance
is there, 4 if the cluster cannot decide, and 1 if the answer is a fault or did not come.`,
		Args: kit.Args(2, "SERVICE", "TEXT"),
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd.Context(), args[0], args[1]) },
	}
	o.Flags(c)
	c.Flags().Lookup("as").Usage = "client id to log in as (default: a random one)"
	c.Flags().BoolVar(&o.toClient, "client", false, "send the request to the client with that id instead of a service")
	return c
}

// requestOutput is the JSON of a request. Result is "answered", "fault", or the name of a code.
type requestOutput struct {
	Result string    `json:"result"`
	Code   wire.Code `json:"code,omitempty"`
	Fault  uint32    `json:"fault,omitempty"`
	Text   string    `json:"text,omitempty"`
	From   string    `json:"from,omitempty"`
	payloadJSON
	RTTUS int64  `json:"rtt_us,omitempty"`
	ID    string `json:"id"`
}

func (o *requestOptions) run(ctx context.Context, name, text string) error {
	to := client.ToService(name)
	if o.toClient {
		if _, err := kit.ClientID(o.Tenant, name); err != nil {
			return err
		}
		to = client.ToClient(name)
	} else if err := kit.CheckTo(wire.ToService, name); err != nil {
		return err
	}
	payload, cfg, err := o.prepare(ctx, text)
	if err != nil {
		return err
	}
	c, err := o.Dial(ctx, cfg)
	if err != nil {
		return err
	}
	asking, cancelAsking := context.WithTimeout(ctx, o.Timeout+time.Second) // normally the request's own timeout ends it first
	defer cancelAsking()
	r, askErr := c.Request(asking, to, payload, client.WithTimeout(o.Timeout))
	_ = kit.Close(ctx, c) // the answer is here, so an error does not matter
	if kit.Interrupted(ctx) && askErr != nil {
		return interruptedCall("request", "the request may have been carried out, or may still be")
	}
	return o.show(name, r, askErr)
}

// answerText formats an answer. In a terminal it must not steer the terminal, and its further lines
// are marked. Elsewhere it stays as it is; text gets a line end.
func (o *requestOptions) answerText(payload []byte) string {
	text := string(payload)
	switch {
	case !o.IO.OutTTY && !utf8.ValidString(text):
		return text
	case !o.IO.OutTTY:
		return strings.TrimSuffix(text, "\n") + "\n"
	case !utf8.ValidString(text):
		return kit.PayloadText(payload) + "\n"
	}
	return kit.PrintableLines(strings.TrimSuffix(text, "\n"), "| ") + "\n"
}

func (o *requestOptions) show(name string, r client.Reply, err error) error {
	out := requestOutput{Result: "answered", From: r.From, ID: r.ID.String(), RTTUS: r.RTT.Microseconds()}
	var fault *client.Fault
	w, isWire := errors.AsType[*wire.Error](err)
	switch {
	case err == nil:
		out.payloadJSON = toJSON(r.Payload)
	case errors.As(err, &fault):
		out.Result, out.Fault, out.Text = "fault", fault.Code, fault.Text
	case isWire:
		out.Result, out.Code, out.Text = w.Code.String(), w.Code, w.Text
	default:
		return err
	}
	o.Answer(out, func() {
		if err == nil {
			o.Print(o.answerText(r.Payload))
			o.Note("answered by %s, rtt %s", r.From, kit.Short(r.RTT))
		}
	})
	switch {
	case err == nil:
		return nil
	case fault != nil:
		return kit.Fail("fault", "", "%w", fault)
	case w.Code == wire.Offline && o.toClient:
		return kit.CodeError(w.Code, name+" is not connected anywhere", "")
	case w.Code == wire.Offline:
		return kit.CodeError(w.Code, name+" has no instance", "run an instance with \""+o.Program()+" client serve "+kit.Quoted([]string{name})+o.TenantFlag()+"\"")
	case w.Code == wire.Timeout, w.Code == wire.Unknown:
		return kit.CodeError(w.Code, w.Text, "the outcome is unknown: the request may have been carried out, or may still be")
	}
	return kit.CodeError(w.Code, w.Text, "")
}
