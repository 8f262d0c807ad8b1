package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/handover"
	"imroute/node/tracing"
)

// Config configures a Client. Client is required, and one of Addrs and AssignFrom. A zero value
// means the default that is named here.
type Config struct {
	// Addrs are the client addresses of nodes:
	//
	//	host:port        TCP
	//	tls://host:port  TCP with TLS
	//	ws://host:port   WebSocket; wss:// with TLS. The path is /v1/ws unless one is given
	//
	// The first login tries them in this order, again and again. After a lost session, the Client
	// tries the addresses that the node named, and then all others in random order. So the clients
	// of a dead node spread over the other nodes. An address that does not answer delays the next
	// one by 250 ms, or by the pause between logins if that is longer. Meanwhile the Client dials
	// the node of a lost session again and again, at first every 25 to 250 ms. The first TCP
	// connection wins, even if it only leads to a proxy.
	//
	// The Client also learns addresses from the cluster, and forgets them at a login whose node no
	// longer names them. If the Client finds that it is behind a load balancer, it prefers the addresses
	// named here.
	Addrs []string

	// AssignFrom are WebSocket ports of nodes, as http://host:port or https://host:port. Before the
	// first login the Client asks one of them for the best node (GET /v1/assign), and tries that
	// node before Addrs. The transport is that of Addrs[0], or TCP.
	// A proxy's URL may have a path prefix.
	AssignFrom []string

	// Client is the id to log in as: 1 to 255 bytes of UTF-8.
	Client string
	// Tenant is used in development mode only. Otherwise the token names the tenant.
	Tenant string

	// Token is sent with every login, until Client.Renew replaces it.
	Token string
	// TokenSource replaces Token: it is called before every login, and before a token expires. The
	// next token then replaces the old one on the open connection. Calls never overlap, and their
	// context ends with the login's time-out. After an error the Client tries again, unless a login
	// gets a *wire.Error of class Final, such as wire.Forbidden after a logout. If TokenSource returns something that
	// cannot be a token, such as an empty string or an error page, and a node refuses it, the Client also tries again,
	// until that has happened 15 times in a row.
	TokenSource func(context.Context) (string, error)

	// TLS is for tls:// and wss://. Default: the system's roots, and the host name of the address.
	TLS *tls.Config
	// DialContext opens network connections. The default races the IP addresses of a name.
	DialContext func(ctx context.Context, network, addr string) (net.Conn, error)
	// ConcurrentDials declares that DialContext is safe for concurrent use, and returns when its context ends. Without
	// it, a Client with a DialContext dials one address at a time, and each that does not answer costs DialTimeout.
	// Any Client dials one address at a time if it starts to dial while 256 others of its process are dialling.
	ConcurrentDials bool
	// OnlyJSON makes ws:// and wss:// carry frames as JSON text, for a proxy that reads them. Default: the
	// faster binary form, where the node has it.
	OnlyJSON bool

	// OnMessage gets the messages, one at a time and in order, on a goroutine of its own. Receive
	// cannot be used then. OnMessage may send, and must not call Close.
	OnMessage func(Message)
	// OnState gets every change of the connection, one at a time and in order. It must return soon,
	// because reconnecting and time-outs wait for it. It must not call Close, and may send with
	// AckNone only.
	OnState func(State)
	// OnRefused gets messages with AckNone that failed after Send returned: the cluster refused
	// them, or they were not written before their time-out. It must return soon.
	OnRefused func(Result)
	// Groups are joined with the first login. See Client.Join.
	Groups []string
	// OnLeft gets the groups that this Client had to leave: an operator closed them, or the cluster
	// refused them while no call of Join was waiting. It must return soon.
	OnLeft func(group string, why *wire.Error)
	// If the connection breaks for up to 30 s, the Client resumes: it receives the broadcasts to groups, to all and to
	// prefixes that it missed meanwhile. They arrive once and in order, even after their time-outs. DisableResume turns
	// that off, for messages that are worthless once they are late. So does DisableReconnect.
	DisableResume bool
	// OnResume is called after each reconnect, and when the node has had to drop a message. If gap is true, messages
	// may be missing, so the application should reload its state. It must return soon. Default: a gap is logged as a
	// warning, by slog.Default if there is no Logger.
	OnResume func(gap bool)
	// Sync asks for stored messages: at each login for those that this Client has missed, and then
	// for new ones. Nil: the Client gets stored messages while it is connected, and after a short outage by resuming.
	Sync *Sync
	// IfFree refuses the login with wire.AlreadyOnline while another program holds the id. Without
	// IfFree, the newer login takes the id over.
	IfFree bool
	// After its first session, a Client logs in again only if its id is free. If another program logged in while this
	// Client was offline, this Client ends with wire.AlreadyOnline. The Client's own former session does not count as a
	// holder. With EvictOnReturn, the Client takes the id back instead.
	EvictOnReturn bool
	// ManualAck leaves acknowledgements to Message.Ack. Without ManualAck, a message is
	// acknowledged when OnMessage has returned, or when Receive returns it.
	ManualAck bool

	// MaxInFlight bounds the sends with an ack mode that wait for their results. Default 65,536.
	MaxInFlight int
	// QueueBytes bounds the memory of messages that are not written or have no result, also while
	// there is no connection. Each counts its payload, its recipient and 64 bytes. Above the bound,
	// sends fail with Overloaded. Default 16 MiB.
	QueueBytes int
	// ReceiveBuffer bounds the bytes that the application has not taken yet: payload + 128 for each
	// message. Above the bound the Client stops reading. Default 1 MiB.
	ReceiveBuffer int

	// Timeout is how long a send waits for its result, unless the call sets its own. Default 5 s,
	// at most 49 days.
	Timeout time.Duration
	// DialTimeout bounds the opening of one network connection, with its handshakes. Default 3 s.
	DialTimeout time.Duration
	// LoginTimeout bounds one login, from its TCP connection on. While some addresses have not been tried, the limit is
	// half of it. If a node has to fence the former holder first, the wait that the node announces is added. Default 10
	// s.
	//
	// The two defaults grow for a slow connection: they double whenever all addresses have been too slow, or several
	// logins have connected and got no answer, up to 24 s and a minute. A value that is set stays as it is.
	LoginTimeout time.Duration
	// BackoffMin and BackoffMax bound the random, doubling pause between logins. Default 50 ms and
	// 5 s.
	BackoffMin, BackoffMax time.Duration
	// DisableReconnect ends the Client with its first session. A silent node ends that session after two
	// thirds of its idle time, 20 s by default, or after 3 s while a send awaits its result.
	DisableReconnect bool

	// Logger gets the events of connections (Info, Debug) and errors of the peer (Warn). Default:
	// discards.
	Logger *slog.Logger

	// Propagator takes the trace of a call from its context, and gives a handler the trace of its message.
	Propagator tracing.Propagator

	internalConfig

	random func() float64 // uniform in [0,1); nil: rand.Float64
}

// internalConfig has the fields that package hold sets. They are reachable, but not in the documentation of Config.
type internalConfig struct {
	Holder *handover.Link
}

// Sync specifies where a Client continues with stored messages.
type Sync struct {
	// Since is the At of the last message that the application has handled, in an earlier run. 0:
	// the messages of all conversations, up to Limit of each.
	Since uint64
	// FromNow makes a Since of 0 begin at the first login, or shortly before, so that old messages are
	// not replayed. Client.Conversations and Client.History have them.
	FromNow bool
	// Limit is how many missed messages of each conversation are delivered automatically, at most 1,000. See
	// Conversation.First and Client.History for the others. Default: all of them, but 100 in the first
	// sync of a Client without Since.
	Limit int
	// OnChange receives the other events of conversations. A recall or a leave is reported after the messages that
	// precede it: the event waits until OnMessage has returned, or until Receive has returned them and is called again
	// or 100 ms have passed. Other events wait only behind such a change.
	//
	// If there is no OnMessage and the application has not been in Receive for 2 s (at first, counted from Dial),
	// events no longer wait. Receive then returns recalled messages with Recalled set and no payload.
	//
	// One call runs at a time, on any goroutine. It must return soon, and must not call the Client
	// except to send with AckNone. May be nil.
	OnChange func(Change)
	// Recount gives OnChange a Conversation with the new unread count after each deletion, and each recall by
	// another user. The count may include messages that are still to come, up to its Last. If the session ends in
	// between, OnChange does not receive that count: see Client.Conversations.
	Recount bool
	// OnRevision gets the changes to stored messages, also those of this Client. Each follows the messages
	// before it as a recall does, and the rules of OnChange apply. After a new login some may come again,
	// which Message.Apply ignores. May be nil.
	OnRevision func(Revision)
	// OnRoom gets the whole state of a group when a back end changes it, also if this device was away. After a new
	// login, the same state may arrive again. For a group that the user has just joined, see Summary.Room. The rules of
	// OnChange apply. May be nil.
	OnRoom func(Room)
	// OnPreferences gets this user's preferences for a conversation whenever any device, also this one, has
	// changed them. After a new login they may come again. The rules of OnChange apply. May be nil.
	OnPreferences func(Preferences)
	// OnReset reports that the position is void, because the store was wiped, restored or recovered.
	// Forget the saved position and all cached conversations: they come again, as with a Since of 0.
	// The rules of OnChange apply.
	//
	// If OnReset is nil, Config.OnRefused gets wire.Gone instead. The Client then gets all new
	// messages, and receives old ones again only if its position was ahead of the store.
	OnReset func()
}

// wantsChatFrames tells whether a callback needs the frames of wire.ChatRevision.
func (s *Sync) wantsChatFrames() bool {
	return s.OnRevision != nil || s.OnRoom != nil || s.OnPreferences != nil
}

func (cfg *Config) setDefaults() {
	cfg.MaxInFlight = cmp.Or(cfg.MaxInFlight, 65536)
	cfg.QueueBytes = cmp.Or(cfg.QueueBytes, 16<<20)
	cfg.ReceiveBuffer = cmp.Or(cfg.ReceiveBuffer, 1<<20)
	cfg.Timeout = cmp.Or(cfg.Timeout, 5*time.Second)
	cfg.DialTimeout = cmp.Or(cfg.DialTimeout, defaultDialTimeout)
	cfg.LoginTimeout = cmp.Or(cfg.LoginTimeout, defaultLoginTimeout)
	cfg.BackoffMin = cmp.Or(cfg.BackoffMin, 50*time.Millisecond)
	cfg.BackoffMax = cmp.Or(cfg.BackoffMax, max(5*time.Second, cfg.BackoffMin))
	if cfg.DialContext == nil {
		cfg.DialContext = (&net.Dialer{KeepAlive: -1}).DialContext // the protocol has its own pings
	}
	cfg.DisableResume = cfg.DisableResume || cfg.DisableReconnect
	if !cfg.DisableResume && cfg.OnResume == nil {
		cfg.OnResume = logGaps(cmp.Or(cfg.Logger, slog.Default()), cfg.Client)
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
}

// validate names the field at fault. setDefaults comes first.
func (cfg *Config) validate() error {
	for _, from := range cfg.AssignFrom {
		if _, err := parseAssignFrom(from); err != nil {
			return fmt.Errorf("client config: AssignFrom: %w", err)
		}
	}
	if len(cfg.Addrs) == 0 && len(cfg.AssignFrom) == 0 {
		return errors.New("client config: Addrs is empty: name at least one client address, as host:port or ws://host:port")
	}
	if err := (wire.ClientID{Tenant: cfg.Tenant, ID: cfg.Client}).Validate(); err != nil {
		return fmt.Errorf("client config: Client or Tenant: %w", err)
	}
	if cfg.EvictOnReturn && cfg.IfFree {
		return errors.New("client config: EvictOnReturn excludes IfFree")
	}
	if len(cfg.Groups) > wire.MaxGroups {
		return fmt.Errorf("client config: Groups has %d entries: at most %d", len(cfg.Groups), wire.MaxGroups)
	}
	for _, g := range cfg.Groups {
		if err := wire.ToGroup.ValidateTo(g); err != nil {
			return fmt.Errorf("client config: Groups: %w", err)
		}
	}
	for _, f := range []struct {
		name string
		v    int64
		min  int64
	}{
		{"MaxInFlight", int64(cfg.MaxInFlight), 1},
		{"QueueBytes", int64(cfg.QueueBytes), 1},
		{"ReceiveBuffer", int64(cfg.ReceiveBuffer), 1},
		{"DialTimeout", int64(cfg.DialTimeout), 1},
		{"LoginTimeout", int64(cfg.LoginTimeout), 1},
		{"BackoffMin", int64(cfg.BackoffMin), 1},
		{"BackoffMax", int64(cfg.BackoffMax), int64(cfg.BackoffMin)},
	} {
		if f.v < f.min {
			return fmt.Errorf("client config: %s is %d: must be at least %d, or 0 for the default", f.name, f.v, f.min)
		}
	}
	if cfg.Timeout < time.Millisecond || cfg.Timeout > wire.MaxTimeout {
		return fmt.Errorf("client config: Timeout is %s: must be between 1 ms and %.0f s, or 0 for the default",
			cfg.Timeout, wire.MaxTimeout.Seconds())
	}
	return nil
}
