// Package hooks joins a node to the operator's back ends. They hear of
// clients by webhook, they may decide what a client that logs in is allowed to do, and they may name
// its friends.
package hooks

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/hooks/sender"
	"imroute/node/internal/routing/presence"
	"imroute/node/webhook"
)

// Config names the back ends. Give all nodes the same ones.
type Config struct {
	URL    string   // receives events: https, or http on loopback; empty: none
	Secret string   // signs every request; at least 16 characters
	Events []string // connected, disconnected, undeliverable, kept, change, publish; empty: the first four

	// Topics are MQTT filters whose messages URL receives as publish events, whatever Events says.
	// "$tenant/NAME/FILTER" is one of another tenant than the default one.
	Topics []string
	// QueueBytes limits those that wait in the store, for each tenant. Default: as for any persistent session.
	QueueBytes int

	// Back ends that are asked, with the same Secret. Empty: none.
	LoginURL   string        // decides what a client may send to and join
	MessageURL string        // decides on each message of a client; see Hooks
	JoinURL    string        // decides on each join of a client; see Hooks
	FriendsURL string        // names a client's friends; see Friends
	FriendsTTL time.Duration // how long an answer about friends is valid; default 30 s

	PlainHTTP bool // all URLs may have http beyond loopback, for a private network

	// DialContext opens the connections to all back ends. Default: a net.Dialer.
	DialContext func(ctx context.Context, network, addr string) (net.Conn, error)
	// Now returns the time for events and signatures. A node's default is the cluster's time.
	Now func() time.Time
}

// Backends tells and asks the back ends. Several goroutines may use it.
type Backends struct {
	node func() string    // this node's name
	now  func() time.Time // see Config
	log  *slog.Logger

	events   *sender.Sender // nil: no back end gets events
	login    *sender.Asker  // nil: no back end decides about logins
	loginURL string
	friends  *sender.Friends // nil: no back end names friends

	loginsQueued  atomic.Bool // that was logged
	loginFails    atomic.Bool // the last answer of the login webhook was unusable
	loginFailures atomic.Uint64
	dropped       atomic.Uint64 // events, when Problems last looked
	droppedUntil  atomic.Int64  // Problems names them up to this time, by clock.Now
}

// New checks the configuration and sends nothing yet. node returns the name of this node, for events;
// it is called only for clients that log in.
func New(cfg Config, node func() string, log *slog.Logger) (*Backends, error) {
	b := &Backends{node: node, now: cfg.Now, log: log, loginURL: sender.Shown(cfg.LoginURL)}
	options := sender.Options{PlainHTTP: cfg.PlainHTTP, DialContext: cfg.DialContext, Now: cfg.Now, SeparateWait: true}
	var err error
	switch {
	case cfg.FriendsURL == "" && cfg.FriendsTTL != 0:
		return nil, errors.New("friends-ttl without --friends-webhook URL")
	case cfg.FriendsTTL < 0 || cfg.FriendsTTL > 24*time.Hour:
		return nil, fmt.Errorf("friends-ttl is %v: want 1ns to 24h", cfg.FriendsTTL)
	case cfg.URL == "" && len(cfg.Events) > 0:
		return nil, errors.New("webhook-events without --webhook URL")
	case cfg.URL == "" && len(cfg.Topics) > 0:
		return nil, errors.New("webhook-topics without --webhook URL")
	case len(cfg.Topics) == 0 && (cfg.QueueBytes != 0 || slices.Contains(cfg.Events, webhook.Publish)):
		return nil, errors.New("webhook-queue-bytes and the event publish need --webhook-topics: name filters, such as sensors/#")
	case cfg.QueueBytes < 0:
		return nil, fmt.Errorf("webhook-queue-bytes is %d: want a positive size", cfg.QueueBytes)
	case cfg.Secret != "" && cfg.URL+cfg.LoginURL+cfg.FriendsURL+cfg.MessageURL+cfg.JoinURL == "":
		return nil, errors.New("webhook: a secret without --webhook, --login-webhook, --message-webhook, --join-webhook or --friends-webhook URL")
	}
	if cfg.LoginURL != "" {
		if b.login, err = options.NewAsker(cfg.LoginURL, cfg.Secret); err != nil {
			return nil, fmt.Errorf("login-webhook: %w", err)
		}
	}
	if cfg.FriendsURL != "" {
		if b.friends, err = options.NewFriends(cfg.FriendsURL, cfg.Secret, cfg.FriendsTTL); err != nil {
			return nil, fmt.Errorf("friends-webhook: %w", err)
		}
	}
	if cfg.URL != "" {
		b.events, err = options.New(cfg.URL, cfg.Secret, cfg.Events, log.With("part", "webhook"))
	}
	return b, err
}

// Close sends the events that wait until ctx ends, and returns when every goroutine has ended.
func (b *Backends) Close(ctx context.Context) error {
	defer b.login.Close()
	defer b.friends.Close()
	return b.events.Close(ctx)
}

// Sender returns what sends events, or nil if no back end gets any.
func (b *Backends) Sender() *sender.Sender { return b.events }

// Events returns the counters of the events.
func (b *Backends) Events() sender.Stats { return b.events.Stats() }

// LoginFailures counts logins that were refused because the login webhook gave no usable answer.
func (b *Backends) LoginFailures() uint64 { return b.loginFailures.Load() }

// Friends returns the source of friends lists, or nil if no back end names friends.
func (b *Backends) Friends() presence.FriendSource {
	if b.friends == nil {
		return nil
	}
	return func(ctx context.Context, client wire.ClientID) ([]string, error) {
		ids, err := b.friends.Friends(ctx, client)
		if denied, ok := errors.AsType[*sender.Denied](err); ok {
			err = &presence.Refused{Text: denied.Error()}
		}
		return ids, err
	}
}

// Permit asks the back end once for the permissions of a client that logs in. The grants are nil if
// no back end decides. A client that the back end refuses cannot log in. Without a usable answer
// the client is told to try again.
func (b *Backends) Permit(ctx context.Context, client wire.ClientID) (*auth.Grants, error) {
	if b.login == nil {
		return nil, nil
	}
	allowed, err := b.login.Allowed(ctx, client, b.node())
	return b.grantsOf(ctx, client, allowed, err)
}

// Permits reports whether Permit can return permissions.
func (b *Backends) Permits() bool { return b.login != nil }

// Authenticate asks the back end who logs in with a user name and a password, and for the
// permissions of that client. clientID is the id that the client asks for.
func (b *Backends) Authenticate(ctx context.Context, clientID, userName, password string) (auth.Identity, error) {
	asked := wire.ClientID{ID: clientID}
	refused := auth.Identity{}
	if asked.Validate() == nil {
		refused.Client = asked // for the log
	}
	if b.login == nil {
		return refused, wire.Errorf(wire.BadToken, "the password is no login token, and this node has no login webhook to check it")
	}
	client, allowed, err := b.login.Authenticate(ctx, clientID, userName, password, b.node())
	if denied, ok := errors.AsType[*sender.Denied](err); ok && denied.Status == http.StatusUnauthorized {
		b.loginAnswered()
		return refused, wire.Errorf(wire.BadToken, "the back end does not accept this user name and password: %v", denied)
	}
	grants, err := b.grantsOf(ctx, refused.Client, allowed, err)
	if err != nil {
		return refused, err
	}
	if client.ID == "" {
		return refused, wire.Errorf(wire.BadToken, `the login webhook checks no passwords: its answer has no "client"`)
	}
	return auth.Identity{Client: client, Grants: grants}, nil
}

// grantsOf turns the answer of the login webhook into grants or an error for the client.
func (b *Backends) grantsOf(ctx context.Context, client wire.ClientID, allowed auth.Lists, err error) (*auth.Grants, error) {
	var denied *sender.Denied
	switch {
	case errors.As(err, &denied):
		b.loginAnswered()
		return nil, wire.Errorf(wire.Forbidden, "the back end does not let this client log in: %v", denied)
	case err != nil && context.Cause(ctx) != nil:
		return nil, err // the client has gone
	case err != nil && wire.ErrorOf(err, wire.None).Code == wire.Overloaded: // the back end was not asked
		if !b.loginsQueued.Swap(true) {
			b.log.Warn("logins arrive faster than the login webhook answers, so some must try again", "url", b.loginURL)
		}
		return nil, wire.Errorf(wire.Busy, "too many logins wait for the operator's login webhook: wait for retry_ms")
	}
	var grants *auth.Grants
	if err == nil {
		grants, err = auth.ParseGrants("the operator's login webhook", allowed)
	}
	if err != nil {
		b.loginFailures.Add(1)
		if !b.loginFails.Swap(true) {
			b.log.Error("the login webhook fails; clients are refused until it answers", "url", b.loginURL, "client", client.String(), "err", err)
		}
		return nil, wire.Errorf(wire.Busy, "the operator's login webhook fails, and without its answer no client can log in")
	}
	b.loginAnswered()
	return grants, nil
}

func (b *Backends) loginAnswered() {
	if b.loginFails.Swap(false) {
		b.log.Info("the login webhook answers again", "url", b.loginURL)
	}
}

// slow is how long a back end may take before an operator hears of it.
const slow = 2 * time.Second

// Problems lists the problems with back ends that an operator must know.
func (b *Backends) Problems() (out []string) {
	check := func(name string, took time.Duration, fails bool, effect string) {
		if took >= slow {
			out = append(out, fmt.Sprintf("the %s is slow at node %s: its last request took %.1f s. Check the back end, and let it answer before it does its work", name, b.node(), took.Seconds()))
		}
		if took > 0 && fails {
			out = append(out, fmt.Sprintf("the %s fails at node %s, and %s: check the back end and its secret. The log of the node has the error", name, b.node(), effect))
		}
	}
	if b.login != nil {
		check("login webhook", b.login.Took(), b.loginFails.Load(), "clients are refused")
	}
	if b.events == nil {
		return out
	}
	st := b.Events()
	check("webhook", b.events.Took(), st.Failing, fmt.Sprintf("%d events wait", st.Queued))
	if st.Stuck {
		out = append(out, fmt.Sprintf("the webhook does not accept a change from node %s, and all later changes wait: check the back end. The log of the node has the error", b.node()))
	}
	if st.PublishStuck {
		out = append(out, fmt.Sprintf("the webhook does not accept an MQTT message from node %s, and later ones wait in the store: "+
			"check the back end. The log of the node has the error, and `imctl mqtt sessions` shows the queue", b.node()))
	}
	if b.dropped.Swap(st.Dropped()) != st.Dropped() {
		b.droppedUntil.Store(int64(clock.Now() + sender.Lately))
	}
	if int64(clock.Now()) < b.droppedUntil.Load() {
		out = append(out, fmt.Sprintf("node %s has dropped webhook events: the back end refused %d, and was too slow for %d. Check the back end, or send it fewer --webhook-events", b.node(), st.Refused, st.Overflow))
	}
	return out
}
