package wire

import "context"

// CallKind names a call between nodes. Requests and answers are CBOR.
type CallKind uint8

const (
	CallConfirm CallKind = 1 // leader → voter: is your term still mine?
	CallRenew   CallKind = 2 // node → leader: my lease, please
	CallRevoke  CallKind = 3 // node → holder: give this epoch up
	CallPropose CallKind = 4 // node → leader: an encoded command
	CallRead    CallKind = 5 // node → leader: who owns these clients, linearizably
	CallSecrets CallKind = 6 // voter → leader: what voters hold
	CallDetail  CallKind = 7 // node → node: how are you?
	CallProbe   CallKind = 8 // node → owner: do you own this (client, epoch) at the moment?
	CallHash    CallKind = 9 // node → node: the table's hash at an index

	// What operators and back ends want of another node.
	CallLeave        CallKind = 10 // node → node: leave the cluster
	CallTransfer     CallKind = 11 // node → leader: hand your leadership over
	CallView         CallKind = 12 // node → node: what does your table say about a client?
	CallCheck        CallKind = 13 // node → node: compare your sessions with your routes
	CallKeyRevoked   CallKind = 14 // node → node: do you refuse this API key?
	CallRebalance    CallKind = 15 // node → node: move clients away
	CallTopicCounts  CallKind = 16 // node → node: how many members of these topics do you have?
	CallGroupMembers CallKind = 17 // node → node: who is in this group at your side?
	CallCloseGroup   CallKind = 18 // node → node: remove your members of this group

	CallWhere CallKind = 19 // node → node: this is my address; which ones do you know?
	CallAges  CallKind = 20 // node → owner: for how long have these sessions been open?

	CallHistory CallKind = 21 // node → writer: what is stored for a user?
	CallStore   CallKind = 22 // node → node: how is your replica of the stored conversations?

	CallTrace   CallKind = 23 // node → node: what became of the messages of this client?
	CallRestart CallKind = 25 // node → node: end, so that your supervisor starts you again

	CallStoreLast CallKind = 30 // node → writer: prove that you write, and name the last change
	CallStoreTerm CallKind = 31 // writer → voter: is your term among the replicas still mine?

	CallApplied CallKind = 40 // node → node: answer once your table has applied this index
	CallRecent  CallKind = 41 // node → node: what were your numbers during the last hour?

	CallFenceGroups CallKind = 42  // node → node: take excluded users out of these groups
	CallGrant       CallKind = 180 // node → owner: does the token of this session grant this group?

	CallBackground CallKind = 45 // writer → owner: which of these sessions are in the background?
	CallClock      CallKind = 46 // node → voter: what time is it?

	CallReplication CallKind = 47 // node → voter: whom do you reach, and who lags behind you?

	CallSessions CallKind = 50 // node → writer: what is stored of persistent sessions?

	CallRemoved CallKind = 56 // node → node: take these texts out of your queues
	CallCensus  CallKind = 57 // node → node: my shares and services have so many members

	CallGone    CallKind = 58 // node → node: the process of this member has ended
	CallElected CallKind = 59 // writer → node without a replica: I write now
	// 65 is reserved.

	CallBackups CallKind = 63 // node → node: this is the state of my backups; what is yours?

	CallDrainTime CallKind = 70 // node → node: your drain may take so long

	CallSettings CallKind = 80 // node → node: which rules do your flags give you?

	CallFlush  CallKind = 85 // node → node: answer once that node has all your broadcasts
	CallReplay CallKind = 86 // node → former owner: what have these clients missed?

	CallDeposit CallKind = 90 // node → node: keep this payload for the messages that follow, or drop it

	CallStates CallKind = 93 // node → node: list this holder of a state, or close those whose state was replaced

	CallKindSessions CallKind = 95 // node → node: how many ids of each kind are open at your node?

	CallSuperseded CallKind = 97 // node → node: stop serving, because another cluster has our name and secret

	CallMoves CallKind = 210 // node → node: expect successors for these ids, or let their returned messages go first
)

// Answer makes a mesh handler of a function on decoded requests.
func Answer[Q, R any](f func(ctx context.Context, from NodeID, q *Q) (*R, error)) func(ctx context.Context, from NodeID, req []byte) ([]byte, error) {
	return func(ctx context.Context, from NodeID, req []byte) ([]byte, error) {
		q := new(Q)
		if err := Unmarshal(req, q); err != nil {
			return nil, Errorf(BadRequest, "request: %v", err)
		}
		r, err := f(ctx, from, q)
		if err != nil {
			return nil, err
		}
		return Marshal(r)
	}
}

// ConfirmRequest asks a voter for its term. The answer echoes the nonce, so an old answer is
// recognised.
type ConfirmRequest struct {
	Nonce uint64 `cbor:"1,keyasint"`
	Term  uint64 `cbor:"2,keyasint"`
}

// ConfirmReply has the voter's term at the time of the request.
type ConfirmReply struct {
	Nonce uint64 `cbor:"1,keyasint"`
	Term  uint64 `cbor:"2,keyasint"`
}

// RenewRequest asks the leader for a lease. The lease counts from the moment at which this request
// was sent.
type RenewRequest struct {
	Incarnation Incarnation `cbor:"1,keyasint"`
	Applied     uint64      `cbor:"2,keyasint"`
	Clients     uint64      `cbor:"3,keyasint,omitempty"` // number of sessions
	Version     string      `cbor:"4,keyasint,omitempty"`
	Features    uint32      `cbor:"5,keyasint,omitempty"` // highest feature level of the node; 0 means the first
	Closed      bool        `cbor:"6,keyasint,omitempty"` // the node takes no more clients
	Stuck       []NodeID    `cbor:"7,keyasint,omitempty"` // nodes that take no messages from this one directly
	Keyless     bool        `cbor:"8,keyasint,omitempty"` // the node lacks the CA's key, which voters need
}

// RenewReply grants the lease with OK, or refuses with NotLeader (and Leader), NotReady or
// BadIncarnation.
type RenewReply struct {
	Code    Code       `cbor:"1,keyasint"`
	Leader  NodeID     `cbor:"2,keyasint,omitempty"`
	LeaseMS uint32     `cbor:"3,keyasint,omitempty"`
	Applied uint64     `cbor:"4,keyasint,omitempty"` // the leader's
	Nodes   []NodeLoad `cbor:"5,keyasint,omitempty"`
}

// NodeLoad is the last report of a node. The leader adds all reports to each RenewReply.
type NodeLoad struct {
	Node    NodeID `cbor:"1,keyasint"`
	Clients uint64 `cbor:"2,keyasint,omitempty"`
	Applied uint64 `cbor:"3,keyasint,omitempty"`
	Version string `cbor:"4,keyasint,omitempty"`

	Incarnation Incarnation `cbor:"5,keyasint,omitempty"`  // of the report
	Features    uint32      `cbor:"6,keyasint,omitempty"`  // as in RenewRequest
	Closed      bool        `cbor:"7,keyasint,omitempty"`  // as in RenewRequest, or the last renewal was refused
	AgeMS       uint32      `cbor:"8,keyasint,omitempty"`  // age of the report
	Stuck       []NodeID    `cbor:"9,keyasint,omitempty"`  // as in RenewRequest
	Keyless     bool        `cbor:"10,keyasint,omitempty"` // as in RenewRequest
}

// RevokeRequest asks the owner to end a client's session at every epoch up to Epoch.
type RevokeRequest struct {
	Client      ClientID    `cbor:"1,keyasint"`
	Incarnation Incarnation `cbor:"2,keyasint"`
	Epoch       Epoch       `cbor:"3,keyasint"`
	By          SessionID   `cbor:"4,keyasint"`           // the session that takes over
	Code        Code        `cbor:"5,keyasint,omitempty"` // reason for the closed session, instead of Replaced or Superseded
	Text        string      `cbor:"6,keyasint,omitempty"` // explanation for the closed session
	// WaitMS is how long the session that takes over still waits. A node that sends it retries the request at once
	// after NotReady, and cancels the call if that session gives up.
	WaitMS uint32 `cbor:"7,keyasint,omitempty"`
	// GivenUp revokes nothing: that session has given up between two requests. Send it only after NotReady.
	GivenUp bool `cbor:"8,keyasint,omitempty"`
	// AgeMS is how long ago the user of that session logged in. A holder whose user came later stays, and the reply
	// is AlreadyOnline. With 0, every holder gives way.
	AgeMS uint32 `cbor:"12,keyasint,omitempty"`
	// ByPerson says that the role of that session is OfPerson. A program's holder then stays, and the reply is Forbidden.
	ByPerson bool `cbor:"13,keyasint,omitempty"`
}

// RevokeReply is OK after the last delivery to the old session, and NotReady while a program finishes its
// work. Without a reply, the outcome is unknown.
type RevokeReply struct {
	Code Code `cbor:"1,keyasint"`
}

// ProposeRequest carries an encoded state machine command.
type ProposeRequest struct {
	Command []byte `cbor:"1,keyasint"`
}

// ProposeReply has the state machine's encoded answer, with OK. With Unknown, the command may still
// take effect.
type ProposeReply struct {
	Code   Code   `cbor:"1,keyasint"`
	Leader NodeID `cbor:"2,keyasint,omitempty"`
	Index  uint64 `cbor:"3,keyasint,omitempty"`
	Result []byte `cbor:"4,keyasint,omitempty"`
	Text   string `cbor:"5,keyasint,omitempty"`
}

// MaxRead is the largest number of clients in one ReadRequest.
const MaxRead = 1000

// ReadRequest asks the leader for the owners of clients. The read is linearizable.
type ReadRequest struct {
	Clients []ClientID `cbor:"1,keyasint,omitempty"`
	// Term is the sender's Raft term at a moment after the read began, or 0. It counts like a ConfirmReply.
	Term uint64 `cbor:"2,keyasint,omitempty"`
}

// ReadReply has an owner for each client, in order, as of log index Index. A majority confirmed the
// leader's term after the read had started.
type ReadReply struct {
	Code   Code    `cbor:"1,keyasint"`
	Leader NodeID  `cbor:"2,keyasint,omitempty"`
	Index  uint64  `cbor:"3,keyasint,omitempty"`
	Term   uint64  `cbor:"4,keyasint,omitempty"`
	Owners []Owner `cbor:"5,keyasint,omitempty"`
	// Removed says that the asking node is no member any more.
	Removed bool `cbor:"6,keyasint,omitempty"`
}

// Owner is the owner of a client. Node is zero if there is none.
type Owner struct {
	Node        NodeID      `cbor:"1,keyasint,omitempty"`
	Incarnation Incarnation `cbor:"2,keyasint,omitempty"`
	Epoch       Epoch       `cbor:"3,keyasint,omitempty"`
	Session     SessionID   `cbor:"4,keyasint,omitzero"`
	Devices     uint32      `cbor:"5,keyasint,omitempty"` // for a user's id without owner: devices online
}

// ProbeRequest asks whether the node delivers to this client at this epoch.
type ProbeRequest struct {
	Client      ClientID    `cbor:"1,keyasint"`
	Incarnation Incarnation `cbor:"2,keyasint"`
	Epoch       Epoch       `cbor:"3,keyasint"`
}

// ProbeReply: OK, NotOwner, or LeaseLost.
type ProbeReply struct {
	Code  Code   `cbor:"1,keyasint"`
	AgeMS uint64 `cbor:"2,keyasint,omitempty"` // with OK: age of the session
	// With OK, if the client has a connection: its address, and the last messages to it.
	Addr   string     `cbor:"3,keyasint,omitempty"`
	Latest []Received `cbor:"4,keyasint,omitempty"`

	// With OK, if a program holds the id. The keys in between belong to the reply of the admin API, which embeds this one.
	Description string `cbor:"20,keyasint,omitempty"`
	Guest       bool   `cbor:"21,keyasint,omitempty"` // the program is a guest, and Addr names it

	Role Role `cbor:"22,keyasint,omitempty"` // with OK
}

// Received is a message to a client.
type Received struct {
	From  string `cbor:"1,keyasint"` // may be cut short
	AgeMS uint64 `cbor:"2,keyasint"`
	Size  uint32 `cbor:"3,keyasint"` // of the payload
}

// Answer returns the code and, with NotLeader, the node to ask instead.
func (r *RenewReply) Answer() (Code, NodeID) { return r.Code, r.Leader }

// Answer returns the code and, with NotLeader, the node to ask instead.
func (r *ProposeReply) Answer() (Code, NodeID) { return r.Code, r.Leader }

// Answer returns the code and, with NotLeader, the node to ask instead.
func (r *ReadReply) Answer() (Code, NodeID) { return r.Code, r.Leader }
