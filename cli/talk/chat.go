package talk

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node/client"
)

type chatOptions struct {
	kit.LoginOptions
	room string
	stay bool
}

func NewChatCmd(a *kit.App) *cobra.Command {
	o := &chatOptions{App: a}
	c := &cobra.Command{
		Use: "chat --as NAME [--room ROOM]", Short: "Chat with everybody in a room",
		Long: `Chat joins a room, shows who comes and goes, prints what others say, and sends each line that you
type. In development mode, each node also serves a web page for the same rooms, at its WebSocket
port: http://127.0.0.1:7902/

"/who" lists who is here, "/quit" leaves, and "/help" lists the commands. A line that begins with
"//" is sent with one "/". The end of the input also leaves, unless --stay is given. With --output
json, each event is one JSON object per line.`,
		Args: kit.Args(0),
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd.Context()) },
	}
	o.Flags(c)
	flagkind.Text(c.Flags(), &o.room, "room", "lobby", "room to join")
	c.Flags().BoolVar(&o.stay, "stay", false, "stay when the input ends, until Ctrl-C")
	_ = c.MarkFlagRequired("as") // the flag exists
	return c
}

func (o *chatOptions) run(ctx context.Context) error {
	o.Lists.Join = &[]string{"group:room:*"} // the groups of chatRoom
	cfg, err := o.Config(ctx)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	lines := o.openChatLines()
	show := func(e chatEvent) {
		if o.AsJSON() {
			o.Event(e, "")
		} else {
			lines.print(e.text())
		}
	}
	room := newChatRoom(o.As, o.room, show)
	if err := kit.CheckTo(wire.ToGroup, room.group()); err != nil {
		return err
	}
	cfg.Groups = []string{room.group()}
	cfg.OnState = func(s client.State) { o.chatState(room, s) }
	cfg.OnResume = func(gap bool) {
		if gap {
			room.told(chatEvent{Event: "gap"})
		}
	}
	cfg.OnLeft = func(_ string, why *wire.Error) {
		stop(kit.CodeError(why.Code, "you are no longer in the room: "+why.Error(), ""))
	}
	return o.Session(ctx, cfg, func(ctx context.Context, c *client.Client) error {
		restore, err := o.takeTerminal(lines, func() { room.tell("typing") })
		if err != nil {
			return err
		}
		defer restore()
		room.enter(c)
		defer room.tell("leave")
		return o.talk(ctx, c, room, lines)
	})
}

// chatState shows changes of the connection. Several failed logins in a row are one event.
func (o *chatOptions) chatState(room *chatRoom, s client.State) {
	switch s.Kind {
	case client.Connected:
		room.connected(s.Node, s.Addr)
	case client.Waiting:
		room.told(chatEvent{Event: "waiting", Addr: s.Addr, Reason: kit.Short(s.Left)})
	case client.Closed:
		if s.Retrying && (s.Code == wire.Superseded || s.Code == wire.Draining && s.After == 0) {
			return // this client's own next session took over
		}
		if s.Retrying && room.lost() {
			room.told(chatEvent{Event: "lost", Reason: s.Code.String()})
		}
		if !s.Retrying && s.Code != wire.Bye {
			room.told(chatEvent{Event: "closed", Reason: s.Code.String()})
		}
	}
}

// talk runs until the input ends, the SDK gives up, or ctx ends.
func (o *chatOptions) talk(ctx context.Context, c *client.Client, room *chatRoom, lines *chatLines) error {
	ctx, stop := context.WithCancelCause(ctx)
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer stop(nil)
	tasks.Go(func() { stop(o.hearAll(ctx, c, room)) })
	// Without it, people only say that they leave.
	tasks.Go(func() { _ = c.WatchGroup(ctx, room.group(), room.members) })
	err := o.sayAll(ctx, room, lines)
	if errors.Is(err, io.EOF) && o.stay {
		<-ctx.Done()
		err = context.Cause(ctx)
	}
	switch {
	case err == nil, errors.Is(err, io.EOF), errors.Is(err, kit.ErrInterrupted):
		return nil
	}
	return err
}

// hearAll passes received messages to the room until the SDK gives up or ctx ends.
func (o *chatOptions) hearAll(ctx context.Context, c *client.Client, room *chatRoom) error {
	for {
		m, err := c.Receive(ctx)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			return o.Ended(err)
		}
		if direct := m.Group != room.group(); m.Seq == 0 {
			room.hear(m.From, direct, m.Payload)
		} else {
			room.hearStored(m.From, direct, m.Payload)
		}
	}
}

// sayAll sends each line of the input. It returns io.EOF at the end of the input, and nil for
// /quit.
func (o *chatOptions) sayAll(ctx context.Context, room *chatRoom, lines *chatLines) error {
	for {
		line, err := lines.next(ctx)
		if err != nil {
			return err
		}
		text := strings.TrimRight(line, "\r\n")
		words := strings.Fields(text)
		switch {
		case len(words) == 0:
			continue
		case strings.HasPrefix(words[0], "//"):
			text = strings.Replace(text, "//", "/", 1)
		case words[0] == "/quit":
			return nil
		case words[0] == "/who":
			room.told(chatEvent{Event: "who", Text: "here: " + strings.Join(room.here(), ", ")})
			continue
		case words[0] == "/help":
			room.told(chatEvent{Event: "help", Text: "/who lists who is here, /quit leaves, //… sends a line that begins with /"})
			continue
		case words[0][0] == '/':
			room.told(chatEvent{Event: "unknown", Text: "unknown command " + words[0] + ", /help lists them (//… sends a line that begins with /)"})
			continue
		}
		if !utf8.ValidString(text) {
			room.told(chatEvent{Event: "unsent", Text: strconv.QuoteToASCII(text), Reason: "not valid UTF-8"})
			continue
		}
		if len(text) > chatMaxText {
			room.told(chatEvent{Event: "unsent", Text: text[:40] + "…", Reason: wire.TooLarge.String()})
			continue
		}
		reached, err := o.say(ctx, room, text)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil:
			reason := err.Error()
			if w, ok := errors.AsType[*wire.Error](err); ok {
				reason = w.Code.String()
			}
			room.told(chatEvent{Event: "unsent", Text: text, Reason: reason})
		case reached == 0:
			room.told(chatEvent{Event: "alone", Text: "nobody else is here"})
		}
	}
}

// say sends a line and waits for the result. If a rate limit refuses the line, say tries again
// within --timeout: the greeting may have used up the limit.
func (o *chatOptions) say(ctx context.Context, room *chatRoom, text string) (reached int, err error) {
	until := time.Now().Add(o.Timeout)
	for slowed := false; ; slowed = true {
		res, err := room.say(ctx, text, o.Timeout)
		again := max(res.Retry, 100*time.Millisecond)
		if w, ok := errors.AsType[*wire.Error](err); !ok || w.Code != wire.RateLimited || time.Now().Add(again).After(until) {
			return max(0, res.Count-1), err // without this client
		}
		if !slowed {
			room.told(chatEvent{Event: "slowed", Text: "you are sending too fast: this line is sent as soon as the limit allows it", Reason: wire.RateLimited.String()})
		}
		if kit.Pause(ctx, again) != nil {
			return 0, err
		}
	}
}
