package admin

import (
	"cmp"
	"slices"
	"time"

	"imroute/mesh/wire"
)

// Defaults and limits of requests.
const (
	DefaultTokenTTL      = time.Hour // of join tokens and login tokens
	MaxTokenTTL          = 366 * 24 * time.Hour
	DefaultSendTimeout   = 5 * time.Second
	MaxSendTimeout       = 60 * time.Second
	DefaultPage          = 100 // rows of a page
	MaxPage              = 1000
	MaxPresence          = 1000 // clients of one PresenceRequest
	MaxRecipients        = 1000 // of one SendManyRequest
	DefaultRebalanceRate = 50
	MaxRebalanceRate     = 100_000
)

// Acknowledgements that a sender may wait for.
const (
	AckNone   = "none"
	AckOwner  = "owner"  // the recipient's SDK has the message
	AckClient = "client" // the recipient's application has handled it
)

// SendRequest is a message to send. An empty payload is written as "payload":"".
type SendRequest struct {
	From   string `json:"from,omitempty"` // the sender that the recipient sees; default api
	Tenant string `json:"tenant,omitempty"`
	// The kind of "to": client (default), user, group, prefix or service. The kinds all and others
	// need no "to". The kind others leaves out the client that "from" names. One instance of a
	// service gets the message, and answers to the client that "from" names.
	Kind       string  `json:"kind,omitempty"`
	To         string  `json:"to,omitempty"`
	Payload    *string `json:"payload,omitzero"`     // text; any other JSON value is sent as its text
	PayloadB64 *string `json:"payload_b64,omitzero"` // bytes in standard base64, padded
	Ack        string  `json:"ack,omitempty"`        // none, owner (default) or client
	TimeoutMS  uint32  `json:"timeout_ms,omitzero"`  // how long to try; 0: 5000
	// Sixteen hex digits that the sender chose, a dot and a number, such as 00000000000000a7.1. The
	// same id again is the same message. The number rises with each message. A lower one is
	// answered out_of_order. A sender without an order takes new digits for each message. Default:
	// a new id.
	ID string `json:"id,omitempty"`
	// Any text that names this message of the sender "from", such as order-17, in place of "id". It
	// implies "keep". A message with the same key is not stored again, and gets the first result.
	// For a direct message without "from", or to an id of a kind, it belongs to one recipient, and another payload is
	// refused. The header Idempotency-Key may carry it instead.
	Key string `json:"key,omitempty"`
	// Store the message for a user or group. Recipients who are away get it later. The result is
	// stored, and "ack" has no effect.
	Keep bool `json:"keep,omitzero"`
	// The message will grow: append the rest of its text, and end it. It implies "keep".
	Open bool `json:"open,omitzero"`
	// Stored messages that this one forwards, as "from" sees them. Needs "keep" and the scope
	// history.
	Refs []MessageRef `json:"refs,omitempty"`
	// Any JSON of up to 4096 bytes, stored beside the payload. It implies "keep".
	Data JSON `json:"data,omitzero"`
	// Makes an open message exclusive: only calls with this text can add to it. Take a random one for each
	// attempt to write the message, and keep it when you retry a call.
	Author string `json:"author,omitempty"`
	// The user who may stop an open message, or * for all its readers.
	StoppableBy string `json:"stoppable_by,omitempty"`
	// A key of up to 255 bytes under which the message waits until "due". It implies "keep". The
	// message replaces a waiting one with the same key and recipient, whichever server has scheduled it.
	Schedule string `json:"schedule,omitempty"`
	// When a scheduled message is sent, by the cluster's clock: never earlier, and once.
	Due time.Time `json:"due,omitzero"`
	// Removes the waiting message with this key and recipient, instead of sending one. It needs no
	// payload. The result's "count" is 1 if there was such a message.
	Unschedule string `json:"unschedule,omitempty"`
}

// SendResult is the outcome of a message. Every outcome has HTTP status 200.
type SendResult struct {
	// delivered, offline, unavailable, timeout, unknown, accepted, stored or the name of another
	// code. For a service, delivered means that an instance took the request.
	Result string    `json:"result"`
	Code   wire.Code `json:"code"`   // the same as a number
	Owner  string    `json:"owner"`  // name of the recipient's node, if a single node answered
	Count  uint32    `json:"count"`  // of a broadcast: recipients reached
	RTTUS  uint32    `json:"rtt_us"` // duration in microseconds
	// The id that recipients see. A request with an "id" gets that id back instead. If the result
	// invites a retry, a request with neither "id" nor "key" gets an id to retry it with.
	ID        string   `json:"id"`
	SeenID    string   `json:"seen_id,omitempty"` // always the id that recipients see
	Missed    uint32   `json:"missed"`            // of a broadcast: recipients not reached
	MissedIDs []string `json:"missed_ids,omitempty"`
	Text      string   `json:"text,omitempty"` // why the message was refused
	// of a stored message: its number in the conversation; absent for a program's job for an id of a kind
	Seq uint64 `json:"seq,omitzero,string"`
	// of a stored message: its number among all changes
	At uint64 `json:"at,omitzero,string"`
	// of an open message: won (the caller is its author), held (another author is writing) or ended
	Stream string `json:"stream,omitempty"`
	// names a field of the request that had no effect
	Warning string `json:"warning,omitempty"`
}

// SendManyRequest is one message to several clients. Its fields are those of SendRequest.
type SendManyRequest struct {
	From       string   `json:"from,omitempty"`
	Tenant     string   `json:"tenant,omitempty"`
	To         []string `json:"to"` // client ids, at most 1000
	Payload    *string  `json:"payload,omitzero"`
	PayloadB64 *string  `json:"payload_b64,omitzero"`
	Ack        string   `json:"ack,omitempty"`
	TimeoutMS  uint32   `json:"timeout_ms,omitzero"`
	ID         string   `json:"id,omitempty"` // of the message, the same for all recipients
}

// SendManyResult has one result for each recipient, in the same order.
type SendManyResult struct {
	ID        string       `json:"id"`
	Delivered uint32       `json:"delivered"` // recipients with that result
	Results   []SendResult `json:"results"`
}

// WithSeenID returns the result for a caller who gave the message no id: ID is SeenID, unless the
// caller needs ID for a retry. Client and server call it.
func (r SendResult) WithSeenID() SendResult {
	if r.SeenID != "" && r.Code.Class() == wire.Final {
		r.ID = r.SeenID
	}
	return r
}

// WithSeenID does the same as SendResult.WithSeenID, unless one of the results invites a retry.
func (r SendManyResult) WithSeenID() SendManyResult {
	if slices.ContainsFunc(r.Results, func(one SendResult) bool { return one.Code.Class() != wire.Final }) {
		return r
	}
	r.Results = slices.Clone(r.Results)
	for i, one := range r.Results {
		r.Results[i] = one.WithSeenID()
		r.ID = cmp.Or(one.SeenID, r.ID)
	}
	return r
}

// KickRequest has the text for a kicked client.
type KickRequest struct {
	Tenant string `json:"tenant"`
	Reason string `json:"reason"`
}

// KickResult names the session that was closed. Of a user's sessions it names the one with the
// user's own id, or else the newest.
type KickResult struct {
	Client string     `json:"client"`
	Tenant string     `json:"tenant"`
	Node   string     `json:"node"`
	Epoch  wire.Epoch `json:"epoch,string"`
	Count  uint32     `json:"count,omitzero"` // sessions that were closed
}

// BanRequest specifies for how long a client is banned, and why.
type BanRequest struct {
	Tenant     string `json:"tenant"`
	TTLSeconds uint32 `json:"ttl_seconds,omitzero"` // 0: until the ban is lifted
	Reason     string `json:"reason"`               // for the client, at most 200 bytes
}

// Ban keeps a client out of the whole cluster. A ban of a user covers all devices of that user.
type Ban struct {
	Client string     `json:"client"`
	Tenant string     `json:"tenant"`
	Ends   *time.Time `json:"ends,omitzero"` // none: when it is lifted
	Reason string     `json:"reason"`
	// Only in the answer to a new ban: sessions whose node did not close them in time. They end
	// when the node reaches the cluster, at the latest with its lease.
	Connected []string `json:"connected,omitempty"`
	// Only in the answer to a new ban: the ids whose sessions it has ended.
	Ended []string `json:"ended,omitempty"`
}

// PresenceRequest asks for several clients.
type PresenceRequest struct {
	Tenant  string   `json:"tenant,omitempty"`
	Clients []string `json:"clients"` // at most 1000
}

// PresenceList answers in the order of the request.
type PresenceList struct {
	Clients []Presence `json:"clients"`
}

// Presence reports whether a client is online, as a linearizable read found it. A user is online if
// any device is.
type Presence struct {
	Client  string           `json:"client"`
	Tenant  string           `json:"tenant"`
	Online  bool             `json:"online"`
	Node    string           `json:"node"`         // node of the session with this id; empty: none
	Epoch   wire.Epoch       `json:"epoch,string"` // of the same session
	Devices []PresenceDevice `json:"devices"`      // of the user with this id
	// when a user who is offline was last connected, if the nodes run with --last-seen
	LastSeen time.Time `json:"last_seen,omitzero"`
}

// PresenceDevice is one device of a user.
type PresenceDevice struct {
	Client string     `json:"client"`
	Node   string     `json:"node"`
	Epoch  wire.Epoch `json:"epoch,string"`
}

// PresenceCount is how many are online.
type PresenceCount struct {
	Tenant  *string        `json:"tenant,omitzero"` // none: all tenants were counted
	Clients uint32         `json:"clients"`         // client ids; each device is one
	Users   uint32         `json:"users"`           // users; all devices of a user are one
	Nodes   []PresenceNode `json:"nodes"`           // by name
	Index   uint64         `json:"index,string"`    // of the table that was counted
}

// PresenceNode is one node's part of a PresenceCount.
type PresenceNode struct {
	Node    string `json:"node"`
	Clients uint32 `json:"clients"`
	Users   uint32 `json:"users"` // a user with devices on two nodes counts at both
}

// Assignment names the node that a client should connect to.
type Assignment struct {
	Client    string `json:"client"`
	Tenant    string `json:"tenant"`
	Node      string `json:"node"`
	Transport string `json:"transport"` // tcp, ws or mqtt
	Addr      string `json:"addr"`      // host:port
	URL       string `json:"url"`       // for the SDKs and, with ws, for browsers
	Policy    string `json:"policy"`    // min-clients, round-robin or hash
	Clients   uint32 `json:"clients"`   // on that node, as last reported
}

// GroupQuery asks for a page of groups, of services, or of a group's members.
type GroupQuery struct {
	Tenant string
	Cursor string // Next of the page before; empty: the first page
	Limit  int    // 1 to MaxPage

	// Lasting asks for the persistent members: the users who are members of a group until they leave, online or not.
	Lasting bool
	// All asks Groups also for the groups that have persistent members, messages or data, but nobody online.
	All bool
}

// GroupPage is a part of a tenant's groups, by name.
type GroupPage struct {
	Groups []GroupRow  `json:"groups"`
	Next   string      `json:"next"`   // cursor of the next page; empty: this was the last
	Errors []NodeError `json:"errors"` // nodes that did not answer; their members are not counted
}

// GroupRow is one group.
type GroupRow struct {
	Group   string   `json:"group"`
	Tenant  string   `json:"tenant"`
	Nodes   []string `json:"nodes"` // with members, or with members a moment ago
	Members uint32   `json:"members"`
	Lasting uint32   `json:"lasting,omitzero"` // with all: the persistent members, online or not
}

// GroupMembers is a part of a group's members, by client id.
type GroupMembers struct {
	Group   string        `json:"group"`
	Tenant  string        `json:"tenant"`
	Count   uint32        `json:"count"` // of all members, not of this page. After the first page, it may be up to 10 s old
	Members []GroupMember `json:"members"`
	Next    string        `json:"next"`   // cursor of the next page; empty: this was the last
	Errors  []NodeError   `json:"errors"` // nodes that did not answer; their members are missing
}

// GroupMember is one session in a group, or a persistent member.
type GroupMember struct {
	Client string `json:"client"`
	Node   string `json:"node"` // empty for a persistent member
	// of a persistent member: the user has read up to this message, or has joined after it
	Read uint64 `json:"read,string,omitzero"`
	// of a persistent member: the user has joined by itself, so the membership counts only while the user has a grant
	SelfMade bool `json:"self_made,omitzero"`
}

// GroupCloseRequest has the text for the members of a closed group.
type GroupCloseRequest struct {
	Tenant string `json:"tenant,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// GroupClosed reports how many members were removed.
type GroupClosed struct {
	Group  string      `json:"group"`
	Tenant string      `json:"tenant"`
	Count  uint32      `json:"count"`
	Errors []NodeError `json:"errors"` // nodes that did not answer; their members are still there
}

// ServicePage is a part of a tenant's services, by name.
type ServicePage struct {
	Services []ServiceRow `json:"services"`
	Next     string       `json:"next"`   // cursor of the next page; empty: this was the last
	Errors   []NodeError  `json:"errors"` // nodes that did not answer; not counted
}

// ServiceRow is one service.
type ServiceRow struct {
	Service   string   `json:"service"`
	Tenant    string   `json:"tenant"`
	Nodes     []string `json:"nodes"` // with instances, or with instances a moment ago
	Instances uint32   `json:"instances"`
	Open      uint32   `json:"open"` // requests that wait for an answer
}

// ClientTokenRequest asks for a login token. Patterns look like user:* and group:room-*.
type ClientTokenRequest struct {
	Client     string    `json:"client"`
	Tenant     string    `json:"tenant"`
	TTLSeconds uint32    `json:"ttl_seconds"`    // 0: an hour
	Send       *[]string `json:"send,omitzero"`  // allowed recipients; none: the node decides
	Join       *[]string `json:"join,omitzero"`  // allowed groups; none: the node decides
	Watch      *[]string `json:"watch,omitzero"` // whose presence the client may watch; none: the node decides

	// The token is for a server of your own. It may hold other ids, have a reserved name, and join groups without a grant.
	// An API key needs the scope admin for it.
	Server bool `json:"server,omitempty"`
}

// ClientToken lets a client log in.
type ClientToken struct {
	Client  string    `json:"client"`
	Tenant  string    `json:"tenant"`
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// KeyPrefix begins every API key. A bearer token without this prefix is the operators' token.
const KeyPrefix = "imk1-"

// HintAPIKeys is the hint of errors about an API key that is no longer valid.
const HintAPIKeys = "`imctl api key list` shows the keys there are, `imctl api key create` makes one"

// Caller describes what the token or API key of a call may do.
type Caller struct {
	Key    string   `json:"key"` // id of the API key; empty: an operator, or development mode
	Name   string   `json:"name"`
	Scopes []string `json:"scopes"`
	Tenant *string  `json:"tenant,omitzero"` // the key's only tenant; none: all tenants
}

// APIKeyRequest asks for an API key.
type APIKeyRequest struct {
	Name string `json:"name,omitempty"` // a label for people
	// send, presence, groups, kick, assign, read, metrics, tokens, history, trace, admin
	Scopes     []string `json:"scopes"`
	Tenant     *string  `json:"tenant,omitzero"`      // the key's only tenant; none: all tenants
	TTLSeconds uint32   `json:"ttl_seconds,omitzero"` // 0: the key never expires
}

// APIKeyInfo describes an API key without its secret.
type APIKeyInfo struct {
	ID      string     `json:"id"`
	Name    string     `json:"name"`
	Scopes  []string   `json:"scopes"`
	Tenant  *string    `json:"tenant,omitzero"`  // the key's only tenant; none: all tenants
	Expires *time.Time `json:"expires,omitzero"` // none: the key never expires
	Expired bool       `json:"expired"`
}

// APIKey is a new API key. Only this answer contains the key itself.
type APIKey struct {
	APIKeyInfo
	Key string `json:"key"`
}

// APIKeyRevoked reports the end of an API key.
type APIKeyRevoked struct {
	ID      string `json:"id"`
	Revoked bool   `json:"revoked"`
	// Nodes that did not confirm in time that they refuse the key. They will refuse it once they
	// reach the cluster.
	Unconfirmed []string `json:"unconfirmed"`
}
