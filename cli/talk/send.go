package talk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

type sendOptions struct {
	kit.LoginOptions
	to, user, group, prefix string
	all, others             bool
	ack                     string
	keep, stream            bool
	key                     string
	passOn                  []string
}

// address returns the recipient that the flags name.
func (o *sendOptions) address() (to client.Address, err error) {
	var kind wire.Kind
	var given []string
	for _, r := range []struct {
		flag  string
		given bool
		kind  wire.Kind
		to    client.Address
	}{
		{"--to", o.to != "", wire.ToClient, client.ToClient(o.to)},
		{"--user", o.user != "", wire.ToUser, client.ToUser(o.user)},
		{"--group", o.group != "", wire.ToGroup, client.ToGroup(o.group)},
		{"--prefix", o.prefix != "", wire.ToPrefix, client.ToPrefix(o.prefix)},
		{"--all", o.all, wire.ToAll, client.ToAll()},
		{"--others", o.others, wire.ToOthers, client.ToOthers()},
	} {
		if r.given {
			given = append(given, r.flag)
			kind, to = r.kind, r.to
		}
	}
	switch {
	case len(given) == 0:
		return to, kit.Usage("", "no recipient: use one of --to CLIENT, --user USER, --group GROUP, --prefix PREFIX, --all, --others")
	case len(given) > 1:
		return to, kit.Usage("run the command once for each", "use only one of %s: a message has one address", strings.Join(given, " and "))
	}
	return to, kit.CheckTo(kind, to.Name())
}

func newSendCmd(a *kit.App) *cobra.Command {
	o := &sendOptions{App: a}
	c := &cobra.Command{
		Use: "send --to CLIENT TEXT|-", SuggestFor: []string{"publish", "message"}, Short: "Send a message to one client or to many, and print the result",
		Long: `Send prints the result of a message, the recipient's node and the round-trip time. TEXT may be "-"
to read the message from the input. For many recipients (--user, --group, --prefix, --all,
--others) it prints how many were reached, how many were not, and some names of those.

The command returns when all recipients have answered, or after --timeout (10s by default, one
minute at most). A recipient that has not acknowledged by then counts as not reached.

With --keep, the cluster stores the message for a user or a group. Recipients who are away get it
later. The result is "stored", with the number of the message in the conversation. With --key,
the command can be retried safely: the message is stored once. With --stream and "-", recipients get the
input as it comes, as one message.

Send logs in with the id of --as, which ends a running "client connect" with the same id.

The exit code is 0 if at least one recipient was reached (with --ack none: if the message was
accepted; with --keep: if it is stored), 3 if the recipient is offline, 4 if the cluster is unavailable, and 1 otherwise.`,
		Args: kit.Args(1, "TEXT"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.key == "" && cmd.Flags().Changed("key") { // no error: scripts pass it for "no key"
				a.Note("--key is empty and has no effect: a retry of this command sends the message again")
			}
			return o.run(cmd.Context(), args[0])
		},
	}
	o.Flags(c)
	flagkind.Text(c.Flags(), &o.to, "to", "", "client id of the recipient; a user id stands for all devices of the user")
	flagkind.Text(c.Flags(), &o.user, "user", "", "all devices of this user")
	flagkind.Text(c.Flags(), &o.group, "group", "", "all members of this group")
	flagkind.Text(c.Flags(), &o.prefix, "prefix", "", "all clients whose ids begin with this prefix")
	c.Flags().BoolVar(&o.all, "all", false, "all clients")
	c.Flags().BoolVar(&o.others, "others", false, "all clients but the sender")
	flagkind.Text(c.Flags(), &o.ack, "ack", "owner",
		"what to wait for: none, owner (the recipient's SDK has it) or client (its application has handled it)")
	c.Flags().BoolVar(&o.keep, "keep", false, "store the message; needs --as")
	flagkind.Text(c.Flags(), &o.key, "key", "", "with --keep: a name for this message, such as order-17")
	c.Flags().StringArrayVar(&o.passOn, "pass-on", nil, "with --keep: forward a stored message, such as user/alice/412 or group/lobby/7; may be repeated")
	flagkind.Declare(c.Flags(), "pass-on", flagkind.IsText)
	c.Flags().BoolVar(&o.stream, "stream", false, `with --keep and the TEXT "-": send the input as it comes`)
	c.MarkFlagsMutuallyExclusive("keep", "ack")
	kit.OneOf(c, "ack", "none", "owner", "client")
	_ = c.RegisterFlagCompletionFunc("to", a.CompleteClients(1)) // the flag exists
	return c
}

// sendOutput is the JSON of a sent message.
type sendOutput struct {
	Result string    `json:"result"`
	Code   wire.Code `json:"code"`
	Owner  string    `json:"owner"`
	Count  int       `json:"count"`
	RTTUS  int64     `json:"rtt_us"`
	ID     string    `json:"id,omitempty"` // empty if the message was refused before it got an id
	Text   string    `json:"text,omitempty"`

	Missed    int      `json:"missed"`
	MissedIDs []string `json:"missed_ids,omitempty"`

	Seq uint64 `json:"seq,string,omitempty"` // of a stored message
	At  uint64 `json:"at,string,omitempty"`
}

var refForm = regexp.MustCompile(`^(user|group)/(.+)/(\d{1,19})$`)

func (o *sendOptions) run(ctx context.Context, text string) error {
	ack, err := wire.ParseAckMode(o.ack)
	if err != nil {
		return kit.Usage("", "--%w", err)
	}
	to, err := o.address()
	if err != nil {
		return err
	}
	var refs []client.Ref
	for _, ref := range o.passOn {
		part := refForm.FindStringSubmatch(ref)
		switch {
		case part == nil:
			return kit.Usage("", "--pass-on %q: want user/NAME/NUMBER or group/NAME/NUMBER", ref)
		case !o.keep:
			return kit.Usage("", "--pass-on needs --keep")
		}
		seq, _ := strconv.ParseUint(part[3], 10, 64) // 19 digits fit
		refs = append(refs, client.Ref{Kind: map[string]wire.Kind{"user": wire.ToClient, "group": wire.ToGroup}[part[1]], To: part[2], Seq: seq})
	}
	opts := []client.SendOption{client.PassOn(refs...), client.WithAck(ack)}
	if o.keep {
		if opts = append(opts, client.KeepOnce(o.key)); o.As == "" {
			return kit.Usage("", "--keep needs --as: whose conversation is this?")
		}
	} else if o.key != "" {
		return kit.Usage("", "--key needs --keep")
	}
	if o.stream {
		return o.streamInput(ctx, to, text, opts)
	}
	payload, cfg, err := o.prepare(ctx, text)
	if err != nil {
		return err
	}
	// This client may be among its own recipients and must acknowledge that copy. Messages of
	// others are not for it, so they stay unacknowledged.
	cfg.ManualAck = true
	cfg.OnMessage = func(m client.Message) {
		if m.From == cfg.Client {
			m.Ack()
		}
	}
	c, err := o.Dial(ctx, cfg)
	if err != nil {
		if f := kit.AsFailure(err, ""); f.Exit == kit.ExitNoQuorum && o.AsJSON() { // this is a result as well
			o.PrintJSON(sendOutput{Result: wire.Unavailable.String(), Code: wire.Unavailable, Text: f.Text})
		}
		return err
	}
	// Normally the message's own timeout ends the wait first.
	sending, cancelSending := context.WithTimeout(ctx, o.Timeout+time.Second)
	defer cancelSending()
	r, sendErr := c.SendTo(sending, to, payload, append(opts, withinLimit(o.Timeout, payload))...)
	if err := kit.Close(ctx, c); err != nil && ack == wire.AckNone && sendErr == nil {
		return kit.Fail("unknown", "ask for an answer with --ack owner", "the message may not have been sent: %w", err)
	}
	if kit.Interrupted(ctx) && sendErr != nil {
		return interruptedCall("message", "the message may have arrived, or may still arrive")
	}
	return o.show(r, sendErr)
}

// withinLimit gives a message as much of --timeout as it may have. That flag also limits the login, so more is no error.
func withinLimit(timeout time.Duration, payload []byte) client.SendOption {
	if len(payload) <= wire.SlowUpload {
		timeout = min(timeout, wire.MaxTimeout)
	}
	return client.WithTimeout(timeout)
}

// interruptedCall is the error of a call that Ctrl-C interrupted.
func interruptedCall(what, fate string) *kit.Failure {
	return &kit.Failure{Exit: kit.ExitError, Code: "interrupted", Text: "interrupted before the result of the " + what + " was known", Hint: fate, Cause: kit.ErrInterrupted}
}

// prepare returns the payload and the login of this command. The payload is text, or the input if
// text is "-".
func (o *sendOptions) prepare(ctx context.Context, text string) (payload []byte, cfg client.Config, err error) {
	payload = []byte(text)
	if text == "-" {
		if payload, err = kit.WithContext(ctx, o.readInput); err != nil {
			return nil, cfg, err
		}
	}
	o.As = cmp.Or(o.As, kit.Anonymous())
	cfg, err = o.Config(ctx)
	return payload, cfg, err
}

// largestPayload is the largest size that any node allows.
const largestPayload = 16 << 20

// readInput reads the payload.
func (o *sendOptions) readInput() ([]byte, error) {
	b, err := io.ReadAll(io.LimitReader(o.IO.In, largestPayload+1))
	if err != nil {
		return nil, kit.Fail("input", "", "cannot read the message: %w", err)
	}
	if len(b) > largestPayload {
		return nil, kit.Fail("too_large", "", "the message is larger than %d MiB", largestPayload>>20)
	}
	return b, nil
}

func (o *sendOptions) show(r client.Result, err error) error {
	if w, ok := errors.AsType[*wire.Error](err); ok && (r.Code == wire.None || r.Code != w.Code) {
		r.Code, r.Text = w.Code, w.Text
	} else if err != nil && !ok {
		return err
	}
	if r.Code == wire.None && err == nil { // --ack none has no other result
		r.Code = wire.Accepted
	}
	id := ""
	if r.ID != (wire.MessageID{}) {
		id = r.ID.String()
	}
	o.Answer(sendOutput{r.Code.String(), r.Code, r.Owner, r.Count, r.RTT.Microseconds(), id, r.Text, r.Missed, r.MissedIDs, r.Seq, r.At}, func() {
		line := r.Code.String()
		if r.Owner != "" {
			line += "  owner " + r.Owner
		}
		if r.Seq != 0 {
			line += fmt.Sprintf("  number %d", r.Seq)
		} else if r.Count > 0 || o.to == "" && r.Code != wire.Accepted {
			line += fmt.Sprintf("  %d reached", r.Count)
		}
		line += kit.MissedText(r.Missed, r.MissedIDs)
		if r.RTT > 0 {
			line += "  rtt " + kit.Short(r.RTT)
		}
		if id != "" {
			line += "  id " + id
		}
		o.Printf("%s\n", line)
	})
	switch r.Code {
	case wire.Delivered, wire.Accepted, wire.Stored:
		return nil
	case wire.Offline:
		if o.to == "" {
			return kit.CodeError(r.Code, "no recipient is online", "")
		}
		return kit.CodeError(r.Code, o.to+" is not connected anywhere", "connect it with \""+o.Program()+" client connect --as "+kit.Quoted([]string{o.to})+o.TenantFlag()+"\", or store the message with --keep")
	case wire.Unavailable, wire.NoQuorum:
		return kit.CodeError(r.Code, r.Text, "nothing was delivered: see \""+o.Program()+" cluster status\" and try again")
	case wire.TooLarge:
		return kit.CodeError(r.Code, r.Text, "the nodes' --max-payload limits the size, by default to 1 MiB")
	case wire.Full:
		return kit.CodeError(r.Code, cmp.Or(r.Text, "the store has no free space, or the tenant has reached its quota"),
			"\""+o.Program()+" cluster health\" names a node without free space, and \""+o.Program()+" store quota\" shows the quotas")
	case wire.Timeout, wire.Unknown:
		return kit.CodeError(r.Code, r.Text, "the outcome is unknown: the message may have arrived or may still arrive")
	}
	return kit.CodeError(r.Code, r.Text, "")
}
