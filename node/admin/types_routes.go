package admin

import (
	"time"

	"imroute/mesh/wire"
)

// Consistency of a look-up.
const (
	Linearizable = "linearizable" // the cluster's answer at a moment within the call
	Local        = "local"        // what the queried node has applied so far
)

// The owner's own answer about a route.
const (
	OwnerConfirmed   = "confirmed"   // the owner serves this session and has a lease
	OwnerDenied      = "denied"      // the owner does not serve this session
	OwnerUnreachable = "unreachable" // the owner did not answer in time
	// the owner was not asked: there is no route, or the look-up is local
	OwnerSkipped = "skipped"
)

// Route reports which node owns a client. Without a route, the fields from node to epoch are zero.
type Route struct {
	Client      string           `json:"client"`
	Tenant      string           `json:"tenant"`
	Found       bool             `json:"found"`
	Node        string           `json:"node"` // the owner's name
	Incarnation wire.Incarnation `json:"incarnation,string"`
	NodeState   string           `json:"node_state"`
	Session     string           `json:"session"`
	Epoch       wire.Epoch       `json:"epoch,string"`
	Consistency string           `json:"consistency"`    // linearizable or local
	Index       uint64           `json:"index,string"`   // of the table that was read
	Leader      string           `json:"leader"`         // as the queried node knows
	OwnerCheck  string           `json:"owner_check"`    // confirmed, denied, unreachable or skipped
	Since       *time.Time       `json:"since,omitzero"` // start of a confirmed session
	// of a confirmed client, as its connection shows it
	Addr    string      `json:"addr,omitempty"`
	Latest  []Received  `json:"latest,omitempty"`  // sent to a confirmed client, the last one first
	Nodes   []RouteView `json:"nodes,omitempty"`   // with all_nodes
	Devices []RouteRow  `json:"devices,omitempty"` // of the user with this id

	// what the program that holds a confirmed id reports about it
	Description string `json:"description,omitempty"`
	// of a confirmed client: tcp, ws, mqtt, mqtt-ws, program or slot
	Transport string `json:"transport,omitempty"`
	// the groups and filters of a confirmed client, the first 20 by name
	Subscriptions []string `json:"subscriptions,omitempty"`
	Subscribed    uint32   `json:"subscribed,omitempty"` // the number of all of them
	// in a linearizable answer, also while the client is away
	Stored *StoredSession `json:"stored,omitzero"`
	// in a linearizable answer, unless the client's user has read all stored messages, and none is set aside
	Waiting *WaitingMessages `json:"waiting,omitzero"`
	// in a linearizable answer, if a message is scheduled for the client's user
	Scheduled *Scheduled `json:"scheduled,omitzero"`
	// in a linearizable answer: the last of each kind that nodes remember, the newest first
	Incidents []Incident `json:"incidents,omitempty"`
	// of a confirmed MQTT client
	MQTT *MQTTConnection `json:"mqtt,omitzero"`
	// while the client is away: at most 20 subscriptions of its persistent session
	StoredSubscriptions []string `json:"stored_subscriptions,omitempty"`

	Kind string `json:"kind,omitempty"` // the pattern of the id's kind
	// in a linearizable answer, if a Go program has saved state for the id
	State *SavedState `json:"state,omitzero"`

	Holder Holder `json:"holder,omitzero"` // of a confirmed slot
	Slot   uint32 `json:"slot,omitempty"`  // its number there
	Slots  uint32 `json:"slots,omitempty"` // that the connection of a confirmed client carries
}

// Scheduled describes the messages that are scheduled for a user.
type Scheduled struct {
	NextDue time.Time `json:"next_due,omitzero"` // when the first one is sent
	Error   string    `json:"error,omitempty"`   // why the store could not be asked
}

// SavedState describes the state of an id.
type SavedState struct {
	Bytes uint32 `json:"bytes"`
	Error string `json:"error,omitempty"` // why the store could not be asked
}

// WaitingMessages counts an id's jobs, or the stored messages that its user has not marked as read, whichever are more.
// Unread messages in muted conversations do not count.
type WaitingMessages struct {
	Count uint32 `json:"count"`
	// there may be more: at most 1,000 count in each of at most 5,000 conversations
	More bool `json:"more,omitempty"`
	// messages that the id has set aside, which do not count as waiting; at most 1,000
	SetAside uint32 `json:"set_aside,omitempty"`
	Error    string `json:"error,omitempty"` // why they could not be counted
}

// Holder names a connection that carries slots.
type Holder struct {
	Client string `json:"client"`
	Tenant string `json:"tenant"`
}

// Incident is the end of a client's session, or something that a node has refused the client.
type Incident struct {
	// session (has ended), or what was refused: login, message, will, subscription, request or delivery
	What string    `json:"what"`
	At   time.Time `json:"at"`
	Node string    `json:"node"`
	// the id, or one of the user's devices; a refused login may only have claimed it
	Client string    `json:"client"`
	Addr   string    `json:"addr,omitempty"` // of the client, for a session or a login
	To     string    `json:"to,omitempty"`   // the topic, filter or recipient, if known
	Code   wire.Code `json:"code"`
	Reason string    `json:"reason"`         // the name of the code
	Text   string    `json:"text,omitempty"` // explanation for people

	Holder Holder `json:"holder,omitzero"` // of a slot, for a session or a login
}

// Received is a message to a client.
type Received struct {
	From string    `json:"from"` // a long id is cut short
	At   time.Time `json:"at"`   // to a quarter of a second
	Size uint32    `json:"size"` // of the payload in bytes
}

// RouteView is the route of a client in one node's own table.
type RouteView struct {
	Name        string           `json:"name"`
	Found       bool             `json:"found"`
	Node        string           `json:"node"` // the owner's name
	Incarnation wire.Incarnation `json:"incarnation,string"`
	Epoch       wire.Epoch       `json:"epoch,string"`
	Index       uint64           `json:"index,string"`
	Error       string           `json:"error,omitempty"` // why the node did not answer
}

// RouteRow is one row of the table.
type RouteRow struct {
	Client      string           `json:"client"`
	Tenant      string           `json:"tenant"`
	Node        string           `json:"node"`
	Incarnation wire.Incarnation `json:"incarnation,string"`
	Session     string           `json:"session"`
	Epoch       wire.Epoch       `json:"epoch,string"`
	// start of the session; only in a list with since, and if the owner answered
	Since *time.Time `json:"since,omitzero"`
}

// RouteListQuery asks for a page of the table.
type RouteListQuery struct {
	Node   string  // name or id; empty: all nodes
	Tenant *string // nil: all tenants
	Prefix string  // of the client id
	Cursor string  // RoutePage.Next of the page before; empty: the first page
	Limit  int     // 1 to MaxPage
	Since  bool    // ask the owners when the sessions began
}

// RoutePage is a part of the table. A row that stays in the table is on exactly one page. A row
// that is added or removed meanwhile may be missing.
type RoutePage struct {
	Routes []RouteRow `json:"routes"`
	Next   string     `json:"next"` // cursor of the next page; empty: this was the last
	Index  uint64     `json:"index,string"`
	Stale  *Stale     `json:"stale,omitzero"` // none: the table is up to date
}

// Stale marks the answer of a node without a lease, from its own table. Changes since then are
// missing.
type Stale struct {
	Node          string `json:"node"`            // the node that answered
	LeaderHeardMS int32  `json:"leader_heard_ms"` // how long ago the node had contact with a leader; -1: never
}

// RouteStats counts the table of the queried node.
type RouteStats struct {
	Routes uint32            `json:"routes"`  // live rows
	Void   uint32            `json:"void"`    // rows of ended incarnations that are not deleted yet
	ByNode map[string]uint32 `json:"by_node"` // live rows by the owner's name
	Pages  uint32            `json:"pages"`
	Bytes  uint64            `json:"bytes,string"`
	Index  uint64            `json:"index,string"`
	Stale  *Stale            `json:"stale,omitzero"` // none: the table is up to date
}

// Kinds of a Difference.
const (
	RowWithoutSession = "row_without_session" // the owner does not serve the client
	SessionWithoutRow = "session_without_row" // the table lacks the client
)

// CheckRequest asks for a comparison of sessions and table.
type CheckRequest struct {
	Fix bool `json:"fix"` // repair the differences
}

// CheckResult compares the sessions of every node that is up with its rows in the table.
type CheckResult struct {
	Clean bool        `json:"clean"` // every node answered, and no difference is left
	Nodes []NodeCheck `json:"nodes"`
}

// NodeCheck is one node's part of a CheckResult.
type NodeCheck struct {
	Name        string       `json:"name"`
	Index       uint64       `json:"index,string"` // of its table after the comparison
	Rows        uint32       `json:"rows"`         // its rows in the table
	Sessions    uint32       `json:"sessions"`     // open on the node
	Differences []Difference `json:"differences"`
	More        uint32       `json:"more"` // suspects that were not looked into: check again
	Repaired    uint32       `json:"repaired"`
	Error       string       `json:"error,omitempty"` // why the node did not compare
}

// Difference is one client about which the table and a node do not agree.
type Difference struct {
	Kind     string     `json:"kind"` // row_without_session or session_without_row
	Client   string     `json:"client"`
	Tenant   string     `json:"tenant"`
	Epoch    wire.Epoch `json:"epoch,string"`
	Repaired bool       `json:"repaired"`
}

// WatchQuery filters a watch. Events about nodes and resynchronization always pass.
type WatchQuery struct {
	Tenant *string // nil: all tenants
	Client string  // exactly this id; empty: all clients
	Prefix string  // of the client id
}

// Kinds of RouteEvent. Readers must skip kinds that they do not know.
const (
	EventSet       = "set"       // a node owns the client
	EventGone      = "gone"      // no node owns the client any more
	EventNode      = "node"      // a node's state changed; if it is down, its clients are gone
	EventResync    = "resync"    // events may be missing: earlier knowledge may be out of date
	EventHeartbeat = "heartbeat" // nothing happened
	EventEnd       = "end"       // the last line; its reason says why
)

// RouteEvent is one line of the watch.
type RouteEvent struct {
	Event       string           `json:"event"` // set, gone, node, resync, heartbeat or end
	Client      string           `json:"client,omitempty"`
	Tenant      string           `json:"tenant,omitempty"`
	Node        string           `json:"node,omitempty"`
	Incarnation wire.Incarnation `json:"incarnation,string,omitzero"`
	Session     string           `json:"session,omitempty"`
	Epoch       wire.Epoch       `json:"epoch,string,omitzero"`
	State       string           `json:"state,omitempty"` // of the node
	// of the log entry that caused the event
	Index  uint64 `json:"index,string,omitzero"`
	Reason string `json:"reason,omitempty"` // why the watch ends
	// the same as the reason of an error
	Status Status `json:"status,omitzero"`
}
