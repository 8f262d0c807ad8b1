package access

import (
	"context"
	"time"

	"imroute/mesh/wire"
	"imroute/node/auth"
	"imroute/node/internal/access/accounts"
	"imroute/raftfsm"
)

// Client is a session that asks for something. *gateway.Session implements it.
type Client interface {
	Client() wire.ClientID
	// Grants returns the permissions of its token and of the login webhook. Nil leaves all
	// decisions to the node.
	Grants() *auth.Grants
	// Program reports whether the session belongs to a program of the cluster.
	Program() (owner any, ok bool)
	// OfServer reports whether the session is a program's or a holder's, or one of their slots.
	OfServer() bool
	// IsDevice reports whether it is an MQTT client that has logged in without a token or the login webhook.
	IsDevice() bool
	// MostGroups returns how many groups the tenant may have on this node, or 0 for any number.
	MostGroups() int
	// Consents returns the session's own record, which only the policy uses.
	Consents() *Consents
}

// GroupSessions has the sessions of this node.
type GroupSessions interface {
	// HasCapacity reports whether a tenant that may have most groups and filters here can have a topic.
	HasCapacity(topic wire.Topic, most int) bool
	// Has reports whether a session is in a topic.
	Has(topic wire.Topic) bool

	// Session returns the session that has an id with this epoch, or nil.
	Session(id wire.ClientID, epoch wire.Epoch) Client
	// Groups returns the groups that sessions are in, or watch. They may repeat.
	Groups() []wire.Topic
	// Visitors returns the sessions that are in a group, or watch it.
	Visitors(group wire.Topic) []Visitor
	// Expel takes the sessions of users out of a group, except those that spares names, and tells them why.
	// In a private group it also ends their watches.
	Expel(group wire.Topic, users map[string]bool, spares func(Visitor) bool, why *wire.Error)
	// Bar keeps sessions from following a group because of what they have learnt of the store so far.
	Bar(group wire.Topic)
	// Flush returns once the store has answered everything that sessions have asked it to store.
	Flush(ctx context.Context) error
}

// Visitor is a session that is in a group, or watches it.
type Visitor struct {
	User    string
	Client  Client // nil if no client is connected to it
	Watches bool
}

// Config is what a Policy works with. Every field but Hooks and Accounts is required.
type Config struct {
	Table    *raftfsm.FSM
	Defaults auth.Rules // what a client may do where its token does not decide
	Hooks    Hooks
	Host     GroupSessions
	Accounts *accounts.Directory // has the ACL file

	NoEdits, NoStreams bool // only back ends may edit, or stream, a message

	Members Roster
	Wait    time.Duration // bounds the time that a client waits for Members
	Quorum  Quorum
}

// Roster knows the persistent members of groups. *coordinator.Coordinator implements it.
type Roster interface {
	// IsMember reports whether the back end has added a user. A self-made membership gives no access by itself.
	// IsMember reflects every change that any node has acknowledged before the call.
	IsMember(ctx context.Context, group wire.Topic, user string) (bool, error)
	// StoredGroups returns a page of the tenant's groups that the store knows, sorted by name. It is as current as IsMember.
	StoredGroups(ctx context.Context, tenant, after string) (page []string, more bool, err error)
	// IsRoom reports whether the back end has given a group a member or a store.RoomState. It is as current too.
	IsRoom(ctx context.Context, group wire.Topic) (bool, error)
}

// Quorum reaches the other nodes. *quorum.Client implements it.
type Quorum interface {
	// Refresh returns once the table has every change that was acknowledged before the call.
	Refresh(ctx context.Context) error
	// Ask makes a call to a node, which may be this one. There, Guard.HandleFence must answer wire.CallFenceGroups,
	// and Policy.HandleGrant wire.CallGrant.
	Ask(ctx context.Context, to wire.NodeID, kind wire.CallKind, req, reply any) error
}

// Policy decides for one node. Its methods are safe for concurrent use.
type Policy struct {
	TableRules
	Guard *Guard

	defaults auth.Rules
	hooks    Hooks // nil: the node has none
	host     GroupSessions
	accounts *accounts.Directory

	noEdits, noStreams bool
}

// New returns a Policy whose work ends with ctx. The Run of its Guard must run too.
func New(ctx context.Context, cfg Config) *Policy {
	p := &Policy{
		Table: cfg.Table, Dev: cfg.Defaults.Dev,
		defaults:  cfg.Defaults,
		hooks:     cfg.Hooks,
		host:      cfg.Host,
		accounts:  cfg.Accounts,
		noEdits:   cfg.NoEdits,
		noStreams: cfg.NoStreams,
	}
	p.Guard = newGuard(ctx, cfg, p)
	return p
}

// trusted reports whether a client is a program of the cluster. It is a back end itself, so no hook
// is asked about it.
func trusted(c Client) bool {
	_, program := c.Program()
	return program
}
