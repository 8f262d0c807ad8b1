package server

import (
	"context"
	"io"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/auth"
)

// Backend declares the node's methods that the server needs. Several goroutines call them at once.
//
// A method returns when its context ends, at the latest. It asks the leader or another node itself
// where necessary, so any node answers any question. ref is a node's name or its id. A name takes
// precedence.
//
// Errors are *admin.Error, *wire.Error or those of a context. Any other error is answered as
// internal and logged. The status of an error promises something to the caller:
//
//   - StatusUnavailable: nothing was changed. The client asks the next node.
//   - StatusTimeout, and wire.Unknown: the change may still take effect.
//   - StatusConflict: a repetition is refused as well. The hint says what would help.
//   - StatusNotFound: there is no such node, client, token or key.
//   - StatusBadRequest: an argument is wrong that only the backend can check.
type Backend interface {
	// Ready and Version do not block.
	Ready() admin.Readiness
	Version() admin.VersionInfo

	// Nodes lists the members by name. It needs no quorum.
	Nodes(ctx context.Context) ([]admin.Node, error)
	// Node asks the node itself. If that node does not answer, the result says so, and there is no
	// error.
	Node(ctx context.Context, ref string) (admin.NodeDetail, error)
	// DrainNode returns once the cluster has agreed. The clients move afterwards. The call may be
	// repeated.
	DrainNode(ctx context.Context, ref string, cancel bool) (admin.Node, error)
	// LeaveNode returns once the node has begun to leave. The call may be repeated until the node
	// is gone. The last node cannot leave.
	LeaveNode(ctx context.Context, ref string) (admin.Node, error)
	// RestartNode returns once the node has begun to move its clients. Then its process ends. The
	// call may be repeated until that.
	RestartNode(ctx context.Context, ref string) (admin.Node, error)
	// PromoteNode waits until the node is a voter. The call may be repeated.
	PromoteNode(ctx context.Context, ref string) (admin.Node, error)
	// DemoteNode waits until the node is no voter. The call may be repeated. The last voter cannot
	// be demoted.
	DemoteNode(ctx context.Context, ref string) (admin.Node, error)
	// RemoveNode removes a node for good and waits for the end of its lease. The id is never used
	// again. Without force the node must be down.
	RemoveNode(ctx context.Context, ref string, force bool) error

	// ClusterStatus works without a quorum, and then reports that.
	ClusterStatus(ctx context.Context) (admin.ClusterStatus, error)
	// Overview asks all nodes. It works without a quorum.
	Overview(ctx context.Context) (admin.Overview, error)
	Settings(ctx context.Context) (admin.Settings, error)
	// ChangeSettings changes the fields that are not nil. The server has checked the values. The
	// call may be repeated.
	ChangeSettings(ctx context.Context, c admin.SettingsChange) (admin.Settings, error)
	// RaiseFeatureLevel agrees on the highest level that every node which is up knows. The call may
	// be repeated.
	RaiseFeatureLevel(ctx context.Context) (admin.UpgradeResult, error)
	// Rotate has every node replace a secret, which is one of admin.Secrets.
	Rotate(ctx context.Context, secret string) error
	// Rebalance returns once all nodes have begun to move clients, each at most rate a second. Rate
	// 0 only reports. A repetition continues with the new rate.
	Rebalance(ctx context.Context, rate uint32) (admin.Rebalance, error)

	// CreateToken makes another join token with each call.
	CreateToken(ctx context.Context, q NewJoinToken) (admin.JoinToken, error)
	Tokens(ctx context.Context) ([]admin.JoinTokenInfo, error)
	// RevokeToken ends a join token. Nodes that joined with it stay.
	RevokeToken(ctx context.Context, id string) error

	// RaftPeers needs no quorum.
	RaftPeers(ctx context.Context) (admin.RaftPeers, error)
	// TransferLeadership waits for the new leader. If to is empty, the leader chooses. The call may
	// be repeated.
	TransferLeadership(ctx context.Context, to string) (admin.TransferResult, error)
	// VerifyTables has every node hash its table at one index.
	VerifyTables(ctx context.Context) (admin.VerifyResult, error)
	// TakeSnapshot writes a snapshot on this node and waits for it.
	TakeSnapshot(ctx context.Context) (admin.SnapshotResult, error)

	// Route returns no error if there is no route; Found is false then.
	Route(ctx context.Context, q RouteQuery) (admin.Route, error)
	// Routes and RouteStats read this node's own table.
	Routes(ctx context.Context, q admin.RouteListQuery) (admin.RoutePage, error)
	RouteStats(ctx context.Context) (admin.RouteStats, error)
	// CheckRoutes makes every node compare its sessions with its rows in the table. The call may be
	// repeated.
	CheckRoutes(ctx context.Context, fix bool) (admin.CheckResult, error)
	// WatchRoutes calls emit for each change of this node's table, in order and from one goroutine.
	// The first event is EventResync. If emit blocks for long, events are dropped and EventResync
	// follows. WatchRoutes returns nil when ctx ends, and the error of emit if there is one.
	WatchRoutes(ctx context.Context, q admin.WatchQuery, emit func(admin.RouteEvent) error) error

	// Trace records what becomes of the messages of a client on all nodes, and calls emit for each
	// step from one goroutine. It returns when ctx ends, and the error of emit if there is one.
	Trace(ctx context.Context, client wire.ClientID, emit func(admin.TraceStep) error) error

	// Kick returns once nothing more is delivered to the session. A client that comes back is
	// kicked again by a second call.
	Kick(ctx context.Context, client wire.ClientID, reason string) (admin.KickResult, error)
	// Ban returns once every login of the client is refused, and waits a moment for the end of its
	// sessions. ttl 0 means until Unban. The call may be repeated.
	Ban(ctx context.Context, client wire.ClientID, ttl time.Duration, reason string) (admin.Ban, error)
	Unban(ctx context.Context, client wire.ClientID) error
	// Bans lists the bans of one tenant, or of all if tenant is nil.
	Bans(ctx context.Context, tenant *string) ([]admin.Ban, error)
	// Send waits for the outcome, at most m.Timeout. An outcome such as offline is a result. An
	// error means that the message was never tried. The backend keeps m.Payload.
	Send(ctx context.Context, m Message) (admin.SendResult, error)
	// Presence answers by linearizable reads, in the order asked.
	Presence(ctx context.Context, clients []wire.ClientID) ([]admin.Presence, error)
	// PresenceCount counts one tenant, or all if tenant is nil. With millions of routes the answer
	// may be some seconds old.
	PresenceCount(ctx context.Context, tenant *string) (admin.PresenceCount, error)
	Assign(ctx context.Context, q AssignQuery) (admin.Assignment, error)
	// ClientToken signs a login token with the cluster's key, if it has one.
	ClientToken(ctx context.Context, client wire.ClientID, ttl time.Duration, grants auth.Lists) (admin.ClientToken, error)

	// Groups, GroupMembers and Services include every join that was acknowledged before the call.
	Groups(ctx context.Context, q admin.GroupQuery) (admin.GroupPage, error)
	GroupMembers(ctx context.Context, group wire.Topic, q admin.GroupQuery) (admin.GroupMembers, error)
	Services(ctx context.Context, q admin.GroupQuery) (admin.ServicePage, error)
	// SetMember makes a user a lasting member of a group, or ends that. The call may be repeated.
	SetMember(ctx context.Context, group wire.Topic, user string, member bool) error
	// CloseGroup removes all but lasting members. Clients may join again. It may be repeated.
	CloseGroup(ctx context.Context, group wire.Topic, reason string) (admin.GroupClosed, error)

	// Conversations lists what changed after since. This and Messages include everything that was
	// stored before the call.
	Conversations(ctx context.Context, user wire.ClientID, since uint64) (admin.ConversationList, error)
	Messages(ctx context.Context, of admin.ConversationRef, q admin.MessageQuery) (admin.MessagePage, error)
	// Recall deletes the payload of a message that of.User has sent. The call may be repeated.
	Recall(ctx context.Context, of admin.ConversationRef, seq uint64) error
	// MarkRead notes that of.User has read everything up to a message. The call may be repeated.
	MarkRead(ctx context.Context, of admin.ConversationRef, seq uint64) error
	// ForgetUser goes on where an earlier call has stopped.
	ForgetUser(ctx context.Context, user wire.ClientID) (admin.UserForgotten, error)

	// StoreStatus asks all nodes. It needs no writer.
	StoreStatus(ctx context.Context) (admin.StoreStatus, error)
	// VerifyStore reads all copies of the stored conversations, which may take minutes.
	VerifyStore(ctx context.Context) (admin.StoreCheck, error)
	// Backup returns what outlives the nodes as one stream, and its size.
	Backup(ctx context.Context) (io.ReadCloser, int64, error)
	// Restore brings a backup into an empty cluster, or with replace into any. It returns once a
	// majority has everything.
	Restore(ctx context.Context, backup io.Reader, replace bool) error
	StoreRules(ctx context.Context) ([]admin.StoreRule, error)
	// SetStoreRule replaces the rule of that tenant and group. This and RemoveStoreRule may be
	// repeated.
	SetStoreRule(ctx context.Context, r admin.StoreRule) error
	RemoveStoreRule(ctx context.Context, tenant, group string) error

	// CreateAPIKey makes another key with each call, and chooses its id. With ttl 0 the key never
	// expires.
	CreateAPIKey(ctx context.Context, k Key, ttl time.Duration) (admin.APIKey, error)
	APIKeys(ctx context.Context) ([]admin.APIKeyInfo, error)
	// RevokeAPIKey returns once every node refuses the key. Otherwise the result names the nodes
	// that did not confirm the refusal.
	RevokeAPIKey(ctx context.Context, id string) (admin.APIKeyRevoked, error)
}

// RouteQuery asks for one client's route. Client is valid.
type RouteQuery struct {
	Client      wire.ClientID
	Consistency string // admin.Linearizable or admin.Local
	AllNodes    bool   // also ask every node what its own table says
}

// AssignQuery asks where a client should connect. Client is valid.
type AssignQuery struct {
	Client    wire.ClientID
	Transport string // "tcp" or "ws"
}

// Message is a checked admin.SendRequest.
type Message struct {
	From    string        // empty, or a valid client id
	To      wire.ClientID // the tenant, and the recipient as Kind understands it
	Kind    wire.Kind
	Payload []byte
	Ack     wire.AckMode
	Timeout time.Duration  // more than 0, at most admin.MaxSendTimeout
	ID      wire.MessageID // never zero: the server makes one if the caller gave none
	Keep    bool           // store the message
	Refs    []wire.Ref     // stored messages that it passes on
	Trace   string         // the caller's trace context, a W3C traceparent; empty: none
}

// NewJoinToken is a checked admin.JoinTokenRequest.
type NewJoinToken struct {
	TTL      time.Duration
	Uses     uint32
	Name     string // that the node must have; empty: any
	NonVoter bool   // the node never votes
}
