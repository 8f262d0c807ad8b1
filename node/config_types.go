package node

import (
	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/cluster"
	"imroute/node/internal/gateway"
	"imroute/node/internal/hooks"
	"imroute/node/internal/routing/presence"
	"imroute/node/internal/telemetry/trace"
)

// These types of Config are defined in internal packages, which go doc does not show. So their comments list the
// fields, and TestAliasesDocumentTheirFields keeps the lists complete.

// Timings decide how soon a failure is noticed and how long a lease is valid. The node that bootstraps a cluster decides
// them for all nodes. On a member, a value other than zero must be the cluster's own.
//
//	Heartbeat time.Duration // Raft's; default 500 ms
//	Election  time.Duration // Raft's; default 500 ms
//	Lease     time.Duration // a node may deliver for this long after a renewal; default 4 s
//	Margin    time.Duration // safety margin between holder and leader of a lease; default 250 ms
//	Renew     time.Duration // between two renewals; default 500 ms
//	Quiet     time.Duration // without a lease for this long, clients are sent elsewhere; default 10 s
//
// Lease must be at least Renew + Margin + 3·Heartbeat + 2·Election + 250 ms, and at most Quiet.
type Timings = cluster.Timings

// Discover specifies how a node finds its cluster by a name and a secret. A member remembers both in its data folder. With
// Config.Join, Cluster and Secret are enough.
//
//	Cluster    string        // the cluster's name
//	Secret     string        // shared by all nodes, at least 16 characters; see Start for loopback
//	SecretFile string        // from which Secret was read, if any. Once it has another one, nodes can join with either
//	Mode       string        // DiscoverLAN or DiscoverOff; empty: at Config.Join, or as the data folder says
//	Expect     int           // bootstrap a cluster only when this many nodes are there; 0: all of Config.Join, or any on a LAN
//	Founders   string        // who may bootstrap it: "any" (default), "listed" in Config.Join, or "none"
//	Wait       time.Duration // how long to listen before bootstrapping; default 3 s
//	Interfaces []string      // for DiscoverLAN, by name; default: all
//	Port       int           // for DiscoverLAN, UDP; default 7904
//	Listen     func(…)       // for the tests of this module
type Discover = cluster.Discover

// Webhook names the back ends that a node calls. A URL has https, or http on loopback. Empty: there is none.
//
//	URL        string        // receives events
//	Secret     string        // signs every request; at least 16 characters
//	Events     []string      // connected, disconnected, undeliverable, kept, change, publish; default: the first four
//	Topics     []string      // MQTT filters whose messages URL receives; "$tenant/NAME/FILTER" for another tenant
//	QueueBytes int           // of those messages that wait, for each tenant; default: as for a persistent session
//	LoginURL   string        // decides what a client may send to and join
//	MessageURL string        // decides on each message of a client; see Hooks
//	JoinURL    string        // decides on each join of a client; see Hooks
//	FriendsURL string        // names a client's friends; see FriendSource
//	FriendsTTL time.Duration // how long that answer is valid; default 30 s
//	PlainHTTP  bool          // all URLs may have http beyond loopback, for a private network
//
//	DialContext func(ctx context.Context, network, addr string) (net.Conn, error) // default: a net.Dialer
//	Now         func() time.Time // for events and signatures; default: the cluster's time
type Webhook = hooks.Config

// Limits bound what clients may use. They do not apply to programs that hold ids.
//
//	Limits  LimitSet            // of clients and tenants without limits of their own; embedded
//	Tenants map[string]LimitSet // by tenant, each in place of all of Limits. It must not change
//	File    string              // has Tenants, as the flag --tenants does; default: none
//	Burst   time.Duration       // a rate times Burst may be saved up; default 1 s, 500 ms to 1 min
type Limits = gateway.Limiting

// LimitSet has the limits of one tenant and its clients. Zero means no limit. Each node that takes clients enforces
// an equal share of a tenant's limits.
//
//	ClientRate     int // messages per second of one client
//	ClientBytes    int // bytes of payload per second of one client
//	TenantRate     int // messages per second of all clients of a tenant
//	TenantBytes    int // bytes of payload per second of all clients of a tenant
//	TenantSessions int // connections of a tenant
//	TenantLogins   int // logins per second of a tenant
//	TenantGroups   int // groups of a tenant with members on one node
type LimitSet = gateway.Limits

// Hooks decide on the messages and joins of clients before they take effect. Give all nodes the same ones. The HTTP
// API and programs that hold ids are not subject to them.
//
// The functions run on many goroutines at once, also for one client. They return nil to allow, and a Refusal to
// refuse. Any other error, a panic, or no return before ctx ends is a failure.
//
//	// It may replace m.Payload. A message that its sender retries comes again with the same ID.
//	BeforeMessage func(ctx context.Context, m *PendingMessage) error
//	// BeforeJoin also decides on the groups that a client names when it logs in again, and once in each session on those
//	// that its user has joined with Keep. For a Filter it may return GrantMatching.
//	BeforeJoin func(ctx context.Context, j PendingJoin) error
//
// The other fields also apply to Webhook.MessageURL and JoinURL:
//
//	Kinds      []string      // of recipients: client, user, group, prefix, all, others, service; default: all
//	StoredOnly bool          // only messages with Keep and their changes go to the hook
//	Streams    string        // "whole" (default): the pieces of a streamed message and its whole text; or "pieces"
//	Timeout    time.Duration // of one decision; default 2 s
//	OnFailure  string        // "refuse" (default) or "allow"
type Hooks = hooks.Hooks

// PendingMessage is a message that no recipient has seen yet: see Hooks.
//
//	ID      wire.MessageID // as recipients will see it
//	From    wire.ClientID
//	Kind    wire.Kind
//	To      string
//	Keep    bool           // the message is to be stored
//	Refs    []wire.Ref     // stored messages that it forwards; do not change them
//	Payload []byte         // the hook may keep it, and must not change it after it has returned
//	MQTT    *MQTTDetails   // nil unless the sender speaks MQTT
//	Change  string         // "message" for a new one, or a change to a stored one
//	Seq     uint64         // that stored message
//	Offset  int            // of an append
//	Open    bool           // more pieces follow. The hook may replace a piece only by as many bytes
//
// For a change, ID names the change itself. More kinds may be added:
//
//	edit    Payload is the new text
//	react   Payload is the key, which the hook cannot replace
//	append  Payload is a piece of a streamed message, after Offset bytes
//	data    Payload is the data of a message, and must stay JSON. Without Seq, the message is new
//
// A "message" with a Seq is the whole text of that streamed message, or with Open its text so far. A refusal recalls
// the message, and another Payload replaces the text at its end.
type PendingMessage = hooks.PendingMessage

// MQTTDetails are what a message of an MQTT client has beside its topic and payload. A hook cannot change them.
//
//	QoS             uint8
//	Retain          bool
//	Will            bool        // it is to be published when the connection ends
//	ContentType     string      // this and the rest are properties of MQTT 5
//	ResponseTopic   string
//	CorrelationData []byte
//	UserProperties  [][2]string // names and values, in their order; a name may repeat
type MQTTDetails = mqttmsg.Details

// PendingJoin is a join that has not taken effect yet: see Hooks.
//
//	Client wire.ClientID
//	Group  string
//	Keep   bool // the membership is to be persistent
//	Filter bool // Group is an MQTT filter with a wildcard
type PendingJoin = hooks.PendingJoin

// GrantMatching is what Hooks.BeforeJoin returns to allow a Filter, and to grant every room that matches it. With nil,
// the filter brings the messages of a room only to a client that has access to the room in another way.
var GrantMatching = hooks.GrantMatching

// Refusal is a string, and the error with which a hook refuses: return node.Refusal("no links here"). The client gets
// the code forbidden and this text.
type Refusal = hooks.Refusal

// FriendSource returns the ids that a client sees when it watches its friends:
//
//	func(ctx context.Context, client wire.ClientID) ([]string, error)
//
// It is called once for each such watch, from several goroutines at once, and ctx ends after five seconds. The first
// 1,000 ids count, in the client's own tenant. An error is logged, and the client gets unavailable.
type FriendSource = presence.FriendSource

// Spans specifies where the spans of messages with a trace context go. SpansFrom reads further settings from the
// environment.
//
//	URL     string      // of an OTLP receiver, with its path; empty: the environment decides; Off: export nothing
//	Headers http.Header // of each request
//	Service string      // the name of the service in the spans
type Spans = trace.Export
