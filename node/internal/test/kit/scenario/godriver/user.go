package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/client"
)

// user is one client of the scenarios.
type user struct {
	who        string
	dialing    context.Context
	stopDialer context.CancelFunc
	dialed     chan struct{}  // closed when connect has ended
	client     *client.Client // nil if that has failed
	stream     atomic.Pointer[client.Stream]

	every  int // of so many events with one name, only the last is reported
	mu     sync.Mutex
	events map[string]int
}

func newUser(who string, every int) *user {
	u := &user{who: who, every: max(every, 1), events: map[string]int{}, dialed: make(chan struct{})}
	u.dialing, u.stopDialer = context.WithCancel(context.Background())
	return u
}

func (u *user) report(event string, fields object) {
	u.mu.Lock()
	u.events[event]++
	due := u.events[event]%u.every == 0
	u.mu.Unlock()
	if !due {
		return
	}
	fields["who"], fields["event"] = u.who, event
	printLine(fields)
}

func (u *user) connect(c command) (err error) {
	defer close(u.dialed)
	var asked atomic.Int64
	cfg := client.Config{
		Addrs: c.URLs, Client: c.Client, Timeout: time.Minute,
		TokenSource: func(context.Context) (string, error) { return c.Tokens[min(int(asked.Add(1)), len(c.Tokens))-1], nil },
		OnMessage:   func(m client.Message) { u.report("message", describe(&m)) },
		OnLeft:      func(group string, _ *wire.Error) { u.report("left", object{"group": group}) },
	}
	cfg.OnResume = func(gap bool) { u.report("resume", object{"gap": gap}) }
	if c.Sync {
		cfg.Sync = &client.Sync{
			Since: c.Since, FromNow: c.FromNow, OnChange: u.changed,
			OnReset: func() { u.report("reset", object{}) },
			OnRevision: func(r client.Revision) {
				u.report("revision", object{"kind": r.Kind, "seq": r.Seq, "text": string(r.Payload), "key": r.Key, "count": r.Count})
			},
		}
	}
	if u.client, err = client.Dial(u.dialing, cfg); err != nil {
		return err
	}
	go func() {
		<-u.client.Done()
		u.report("ended", object{"reason": reasonOf(u.client.Err())})
	}()
	return nil
}

func (u *user) changed(c client.Change) {
	for kind, mark := range map[string]*client.Mark{"read": c.Read, "recalled": c.Recalled} {
		if mark != nil {
			u.report("change", object{"kind": kind, "from": mark.From, "seq": mark.Seq})
		}
	}
}

func (u *user) do(ctx context.Context, c command) (object, error) {
	switch c.Do {
	case "connect":
		return nil, u.connect(c)
	case "close":
		u.stopDialer()
	}
	if <-u.dialed; u.client == nil {
		return nil, client.ErrClosed
	}
	kinds := map[string]func(string) client.Address{
		"client": client.ToClient, "group": client.ToGroup, "user": client.ToUser, "prefix": client.ToPrefix, "service": client.ToService,
	}
	to := kinds[cmp.Or(c.Kind, "client")](c.To)
	switch c.Do {
	case "close":
		return nil, u.client.Close(ctx)
	case "send":
		r, err := u.client.SendTo(ctx, to, []byte(c.Text), sendOptions(c)...)
		return object{"reason": r.Code.String(), "seq": r.Seq}, err
	case "request":
		r, err := u.client.Request(ctx, to, []byte(c.Text))
		return object{"text": string(r.Payload)}, err
	case "serve":
		_, err := u.client.Serve(ctx, c.To, u.serve)
		return nil, err
	case "join":
		if c.Keep {
			return nil, u.client.JoinForGood(ctx, c.To)
		}
		return nil, u.client.Join(ctx, c.To)
	case "leave":
		if c.Keep {
			return nil, u.client.LeaveForGood(ctx, c.To)
		}
		return nil, u.client.Leave(ctx, c.To)
	case "watch":
		return nil, u.watch(ctx, c.To)
	case "history":
		page, err := u.client.History(ctx, to, client.Page{Before: c.Before, Limit: c.Limit})
		return object{"messages": listed(c, page, describe)}, err
	}
	return u.doInbox(ctx, c, to)
}

func (u *user) doInbox(ctx context.Context, c command, to client.Address) (object, error) {
	switch c.Do {
	case "list":
		all, err := u.list(ctx, client.ListPage{Limit: c.Limit, Only: to})
		return object{"conversations": listed(c, all, summarize)}, err
	case "unread":
		count, err := u.client.Unread(ctx)
		return object{"count": count}, err
	case "markRead":
		return nil, u.client.MarkRead(ctx, to, c.Seq)
	case "recall":
		return nil, u.client.Recall(ctx, to, c.Seq)
	case "edit":
		return nil, u.client.Edit(ctx, to, c.Seq, []byte(c.Text))
	case "react":
		return nil, u.client.React(ctx, to, c.Seq, c.Key)
	case "unreact":
		return nil, u.client.Unreact(ctx, to, c.Seq, c.Key)
	case "block":
		return nil, u.client.Block(ctx, c.To)
	case "stream":
		stream, err := u.client.Stream(ctx, to)
		if err != nil {
			return nil, err
		}
		u.stream.Store(stream)
		return object{"seq": stream.Seq()}, nil
	case "write":
		_, err := u.stream.Load().Write([]byte(c.Text))
		return nil, err
	case "end":
		return nil, u.stream.Load().Close()
	}
	return nil, fmt.Errorf("no command %q", c.Do)
}

func sendOptions(c command) (options []client.SendOption) {
	if c.Keep {
		options = append(options, client.KeepOnce(c.Key))
	}
	if c.Ack != "" {
		modes := map[string]wire.AckMode{"none": wire.AckNone, "owner": wire.AckOwner, "client": wire.AckClient}
		options = append(options, client.WithAck(modes[c.Ack]))
	}
	if c.TimeoutMs > 0 {
		options = append(options, client.WithTimeout(time.Duration(c.TimeoutMs)*time.Millisecond))
	}
	return options
}

func (u *user) serve(_ context.Context, r client.Request) ([]byte, error) {
	u.report("request", object{"text": string(r.Payload)})
	return append([]byte("re: "), r.Payload...), nil
}

// watch returns after the first state, and goes on watching until the client ends.
func (u *user) watch(ctx context.Context, id string) error {
	first, began := context.WithCancelCause(ctx)
	go func() {
		began(u.client.Watch(ctx, []string{id}, func(p client.Presence) {
			u.report("presence", object{"client": p.Client, "online": p.Online})
			began(nil)
		}))
	}()
	<-first.Done()
	if err := context.Cause(first); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

func (u *user) list(ctx context.Context, page client.ListPage) (all []client.Summary, _ error) {
	for {
		list, err := u.client.Conversations(ctx, page)
		all = append(all, list.Conversations...)
		if err != nil || list.Next == 0 {
			return all, err
		}
		page.Before = list.Next
	}
}

func summarize(s *client.Summary) object {
	return object{"to": s.With.Name(), "unread": s.Unread, "last": describe(s.LastMessage)}
}

func describe(m *client.Message) object {
	if m == nil {
		return nil
	}
	var reactions []object
	for _, r := range m.Reactions {
		reactions = append(reactions, object{"key": r.Key, "count": r.Count, "own": r.Own})
	}
	return object{
		"from": m.From, "text": string(m.Payload), "group": m.Group, "seq": m.Seq, "at": m.At, "replayed": m.Replayed, "recalled": m.Recalled,
		"edited": !m.Edited.IsZero(), "open": m.Open, "incomplete": m.Incomplete, "reactions": reactions,
	}
}
