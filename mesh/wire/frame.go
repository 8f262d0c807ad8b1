package wire

// The client protocol, version 1. docs/reference/protocol.md has an example of each frame.
//
// A connection carries frames in both directions. On TCP a frame is
//
//	uint32 length (big-endian, of all that follows) · type, one byte · fields · [payload]
//
// Frames that travel once for each message (send, deliver, ack, result, entry) and revisions have
// the fixed header of header.go. The fields of all other frames are one CBOR map. Its keys are the numbers in
// Frame's tags.
//
// On WebSocket a frame is a text message: the same fields as one JSON object. See json.go.
//
//	Login:         C → S  login     S → C  waiting, any number of times, then welcome or kick
//	Steady state:  C → S  send, ack, join, leave, watch, unwatch, renew, ping, bye
//	               S → C  deliver, result, leave, presence, members, pong, goaway, kick
//	Stored:        C → S  sync, fetch, list, mark, recall, status    S → C  head, entry, mark, recall, reset
//	Revisions:     both ways: edit, append, react, unreact, reactions, data    C → S  stop    S → C  restart
//	Rooms:         C → S  roster      S → C  room, roster
//	Preferences:   C → S  prefer, unread               S → C  prefer
//	Blocking:      C → S  block, unblock, blocked      S → C  blocked
//	Slots:         C → S  credit, declare              both ways: start
//	Resuming:      both ways: resume
//
// Every frame from the server shows that the connection is alive, and so does every frame from the client. An idle
// client sends ping before the idle time of welcome ends. A wrong frame that expects a result gets
// bad_request or too_large. Any other wrong frame closes the connection with kick protocol_error.
const (
	TypeLogin   Type = 1 // C → S  client, instance, attempt, version, [token, tenant, groups, if_free, keep, node]
	TypeWelcome Type = 2 // S → C  epoch, instance, node, idle_ms, max_payload, clock, [addrs, addr, client, tenant, token_ms, revision, first]
	TypeWaiting Type = 3 // S → C  timeout_ms: how long the takeover from another node may last

	TypeSend Type = 4 // C → S  to, id, [kind, ack, timeout_ms, re, re_instance, fault, keep, open, instance, refs, traceparent, schedule fields] · payload
	// A holder that gives up its id sends back the messages that it has not started: see node/hold/PROTOCOL.md.
	TypeDeliver Type = 5 // S → C  from, instance, id, epoch, [and all that send may have, seq, at, time, replayed] · payload
	TypeAck     Type = 6 // C → S  instance, id, [code]: of a deliver with ack client, or of one that wants a receipt
	TypeResult  Type = 7 // S → C  id, code, [node, text, count, missed, missed_ids, retry_ms, seq, at, token_ms, before]

	TypePing   Type = 8  // C → S  [background or foreground]
	TypePong   Type = 9  // S → C  [clock]; JSON: [count], the size of the large frame that follows
	TypeKick   Type = 10 // S → C  code, [text, retry_ms, addrs]; the server then closes
	TypeGoaway Type = 11 // S → C  code, [addrs, timeout_ms]: log in elsewhere before the time is up
	TypeBye    Type = 12 // C → S  nothing: the client will not come back, so the id is free at once

	TypeJoin  Type = 13 // C → S  to, id, [kind group or service, count, keep]; a result follows
	TypeLeave Type = 14 // C → S  to, id, [kind, keep]; a result follows.  S → C  to, code, [kind, text, at]

	TypeWatch    Type = 15 // C → S  id, ids or to "friends"; presence frames and a result follow. Or kind group, to
	TypeUnwatch  Type = 16 // C → S  id, [ids, kind, to]: without ids and to, all ids; a result follows
	TypePresence Type = 17 // S → C  client, online, [node, epoch, since, to, last_seen]

	// Stored conversations. kind and to name one as this client sees it: by the other user or
	// group.
	TypeSync   Type = 18 // C → S  id, [at, limit, keep, first, from_now, revision, recount]; head and deliver frames follow, then a result with at
	TypeHead   Type = 19 // S → C  to, [kind, seq, read, seen, count, first, recount]; in a list also id, at
	TypeFetch  Type = 20 // C → S  id, to, [kind, before, after, first, refs_of, limit]; entry frames and a result follow
	TypeEntry  Type = 21 // S → C  re: id of the fetch, and all that deliver has
	TypeMark   Type = 22 // C → S  to, seq, id, [kind]: read up to there.  S → C  to, client, seq, at, [kind]
	TypeRecall Type = 23 // C → S  to, seq, id, [kind].  S → C  to, client, seq, at, [kind]

	TypeMembers Type = 24 // S → C  to, [seq, ids, left, count]: who is in a watched group

	// A new token for the open session. Send it only after a welcome with token_ms. The result has
	// token_ms again, and count 1 if the client's permissions have changed.
	TypeRenew Type = 25 // C → S  id, token

	// The client's position among the stored changes is void: the store was wiped, restored or
	// recovered. Changes after at follow; without at, all conversations. Only for clients whose
	// sync had keep. With first, they never get an at.
	TypeReset Type = 26 // S → C  [at]

	// The users whom this client's user blocks. Send these only after a welcome with revision.
	TypeBlock   Type = 27 // C → S  to, id; a result follows
	TypeUnblock Type = 28 // C → S  to, id; a result follows
	TypeBlocked Type = 29 // C → S  id; blocked frames and a result follow.  S → C  id, ids

	// A page of the user's conversations, the latest first; with to, only that one. Each is a head,
	// and then its last message as an entry. The result has the before of the next page, if there is
	// one. Send this only after a welcome with revision.
	TypeList Type = 30 // C → S  id, [before, limit, kind, to]

	// Revisions of a stored message. Each has to, seq, [kind]. A client adds id. A node adds from, at
	// and time, and sends them only after a sync with revision 2.
	TypeEdit    Type = 31 // · payload: the new text
	TypeAppend  Type = 32 // [offset, end] · payload: a piece. From a node, end comes with the whole text, and [incomplete]
	TypeReact   Type = 33 // key; a node adds count
	TypeUnreact Type = 34 // likewise

	// A page of the users who have set a key on a stored message.
	TypeReactions Type = 35 // C → S  id, to, seq, key, [kind, client, limit]; a result follows.  S → C  the same, with ids

	// What a back end has set for a group. A node sends it only after a sync with revision 2.
	TypeRoom Type = 36 // S → C  kind, to, at, [data, all_history]

	// A page of a group's persistent members.
	TypeRoster Type = 37 // C → S  id, kind, to, [client, limit]; a result follows.  S → C  for each: id, kind, to, client, [read]

	// A user's preferences for a conversation, and total of unread messages. A node sends them only after a sync with revision 2.
	TypePrefer Type = 40 // C → S  id, to, [kind, set_muted, muted, set_own_data, own_data].  S → C  to, at, [kind, muted, own_data]
	TypeUnread Type = 41 // C → S  id; the result has count and at

	// More revisions, with the same fields. A node sends them only after a sync with revision 3.
	TypeData    Type = 42 // [author] · payload: the message's new data, in JSON; none removes it
	TypeStop    Type = 43 // C → S  ends an open message with its text so far
	TypeRestart Type = 44 // S → C  [data] · payload: another author has started the text again

	// Only on a connection whose welcome has slots. 45 is SlotPrefix, and 50 is BundlePrefix.
	TypeCredit  Type = 46 // C → S  slot, credit
	TypeDeclare Type = 47 // C → S  id, to: the pattern of a kind, [limit, public, rebalance, end]; a result follows
	TypeStart   Type = 48 // S → C  to: the id to open.  C → S  to, code, [text]: the holder cannot

	// Once in a session whose welcome has resume, after its joins. A node also sends it when it has dropped a message.
	TypeResume Type = 49 // C → S  [ticket, received, count].  S → C  ticket, [gap]

	// What has become of a direct message that this client has stored with the key in instance. With end, the node cancels
	// the message. The result has claim, seq, [count, text].
	TypeStatus Type = 51 // C → S  id, to, instance, [end]
)

// Revisions count the additions to the protocol. A welcome has the node's revision, and a sync has the one whose
// frames the client wants.
const (
	ChatRevision   = 2 // the types from TypeEdit to TypeUnread
	StreamRevision = 3 // the types from TypeData on, and data and exclusive in a send
	JobRevision    = 7 // in the login of a holder that takes the jobs of an id without a sync, and knows the keys of schedules
	MinRevision    = 6 // the lowest that the SDK accepts
	NodeRevision   = 6 // that of this node
)

// ProtocolVersion is the version that a login must name.
const ProtocolVersion = 1

// MaxHeader limits the fields of a frame in bytes. MaxPayload is the default limit of a payload.
const (
	MaxHeader  = 8 << 10
	MaxPayload = 1 << 20
)

// MaxLoginHeader takes the place of MaxHeader in login and renew frames, which carry a token.
const MaxLoginHeader = MaxHeader + MaxLoginToken

// Type is a frame's type.
type Type uint8

// Flag is 1 (yes) or 0 (no). JSON has true and false.
type Flag uint8

// AckMode says which acknowledgement a sender wants.
type AckMode uint8

const (
	AckNone   AckMode = 0 // none: a result follows only if the message was refused
	AckOwner  AckMode = 1 // the recipient's SDK has read the message; of a broadcast: it was written
	AckClient AckMode = 2 // the recipient's application has handled the message
)

// Frame is any client frame. The constants above list the fields of each type. Writers leave out
// fields that are zero, and readers ignore fields that do not belong to the type.
type Frame struct {
	Type Type `cbor:"-"`

	// These are about sessions that share a connection: see node/hold/PROTOCOL.md.
	Slots     Flag   `cbor:"120,keyasint,omitempty"` // login, welcome: the connection carries slots
	Fenced    Flag   `cbor:"121,keyasint,omitempty"` // likewise: they are held under a lease
	Rebalance Flag   `cbor:"125,keyasint,omitempty"` // declare: other instances release their ids beyond the average
	Slot      uint32 `cbor:"-"`                      // the session that the frame belongs to; 0: the connection's own
	Sent      uint64 `cbor:"122,keyasint,omitempty"` // ping, login of a slot: the holder's clock. The pong echoes it
	LeaseMS   uint32 `cbor:"123,keyasint,omitempty"` // pong: the holder's lease, counted from sent
	Credit    uint32 `cbor:"124,keyasint,omitempty"` // login of a slot, credit: further deliver frames that it takes
	AgeMS     uint32 `cbor:"127,keyasint,omitempty"` // login of a slot: how long ago its user logged in at the holder
	Full      Flag   `cbor:"128,keyasint,omitempty"` // kick of a slot: this node has no capacity for it

	HidesSender Flag `cbor:"180,keyasint,omitempty"` // login, ping with a description: whoever reads this id's messages does not learn who has sent them
	Public      Flag `cbor:"181,keyasint,omitempty"` // login of a program's id, declare: every client may send to it

	Bundles Flag     `cbor:"126,keyasint,omitempty"` // login, welcome: frames may have ToSlots
	ToSlots []uint32 `cbor:"-"`                      // instead of Slot: the frame belongs to each of these

	// These bridge the time between two sessions of a client.
	Resume   Flag   `cbor:"130,keyasint,omitempty"` // login, welcome: live broadcasts are kept for the next session
	Gap      Flag   `cbor:"131,keyasint,omitempty"` // resume: some of them may be missing
	Ticket   string `cbor:"132,keyasint,omitempty"` // resume: names those that follow; opaque to the client
	Received uint64 `cbor:"133,keyasint,omitempty"` // resume: how many have arrived since that ticket

	// Receipts in a login offers an ack for each message to this client or its services that has AckOwner, as soon as
	// the client has read it. One ack covers all earlier ones. A welcome accepts the offer.
	Receipts Flag `cbor:"134,keyasint,omitempty"`

	Client     string   `cbor:"1,keyasint,omitempty"`  // whose login or presence this is
	To         string   `cbor:"2,keyasint,omitempty"`  // recipient; Kind says what the name means
	From       string   `cbor:"-"`                     // sender
	ID         uint64   `cbor:"4,keyasint,omitempty"`  // chosen by the client, rising; the result echoes it
	Instance   uint64   `cbor:"5,keyasint,omitempty"`  // login: random for each start of the program; later: the sender's
	Attempt    uint64   `cbor:"6,keyasint,omitempty"`  // rises with each login of one instance
	Ack        AckMode  `cbor:"7,keyasint,omitempty"`  //
	TimeoutMS  uint32   `cbor:"8,keyasint,omitempty"`  // send: or a deadline, see Deadline
	Code       Code     `cbor:"9,keyasint,omitempty"`  // see code.go
	Epoch      Epoch    `cbor:"10,keyasint,omitempty"` // of the recipient's registration; rises with each login
	Node       string   `cbor:"11,keyasint,omitempty"` // name of the node that answers or owns the client; login: that must refuse
	Token      string   `cbor:"12,keyasint,omitempty"` // proves that the client may use its id
	IdleMS     uint32   `cbor:"13,keyasint,omitempty"` // silence after which the server closes the connection
	Addrs      []string `cbor:"14,keyasint,omitempty"` // other nodes that take clients, best first
	RetryMS    uint32   `cbor:"15,keyasint,omitempty"` // time to wait before the next attempt
	Text       string   `cbor:"16,keyasint,omitempty"` // explanation for people
	MaxPayload uint32   `cbor:"17,keyasint,omitempty"` // largest payload in bytes
	Version    uint32   `cbor:"18,keyasint,omitempty"` // ProtocolVersion
	Tenant     string   `cbor:"19,keyasint,omitempty"` // welcome, and login in development mode; otherwise the token names the tenant
	Kind       Kind     `cbor:"20,keyasint,omitempty"` //
	Groups     []string `cbor:"21,keyasint,omitempty"` // the client is a member of these groups before welcome
	Count      uint32   `cbor:"22,keyasint,omitempty"` // result: recipients reached; join: requests that a service takes at once; members: names that are still to come
	Re         uint64   `cbor:"-"`                     // answer: id of the request
	ReInstance uint64   `cbor:"-"`                     // answer: instance of the request
	Fault      uint32   `cbor:"-"`                     // answer: 0, or the error number that both sides agreed on
	IDs        []string `cbor:"26,keyasint,omitempty"` // watched ids; a user's id means all devices together. members: who is in
	Online     Flag     `cbor:"27,keyasint,omitempty"` //
	Since      uint64   `cbor:"28,keyasint,omitempty"` // start of the session in milliseconds since 1970
	Missed     uint32   `cbor:"29,keyasint,omitempty"` // recipients that were not reached or did not acknowledge
	MissedIDs  []string `cbor:"30,keyasint,omitempty"` // some of the missed recipients
	Clock      uint32   `cbor:"31,keyasint,omitempty"` // the node's clock, see ClockField
	IfFree     Flag     `cbor:"32,keyasint,omitempty"` // login: only if nobody else holds the id

	Keep   Flag   `cbor:"33,keyasint,omitempty"` // send: store the message; join: until leave, not only for this session; login: the client uses sync
	Seq    uint64 `cbor:"34,keyasint,omitempty"` // number of a stored message in its conversation
	At     uint64 `cbor:"35,keyasint,omitempty"` // number of a change among all that are stored; sync: the last one that the client has
	Time   uint64 `cbor:"36,keyasint,omitempty"` // when a message was stored, in milliseconds since 1970
	Refs   []Ref  `cbor:"37,keyasint,omitempty"` // stored messages that this one forwards
	RefsOf uint64 `cbor:"38,keyasint,omitempty"` // fetch: the messages that this message forwards
	Before uint64 `cbor:"39,keyasint,omitempty"` // fetch: messages with lower numbers; list: conversations with a lower at
	After  uint64 `cbor:"40,keyasint,omitempty"` // fetch: messages with higher numbers
	Limit  uint32 `cbor:"41,keyasint,omitempty"` // most messages of each conversation
	Read   uint64 `cbor:"42,keyasint,omitempty"` // the client's user has read up to here
	Seen   uint64 `cbor:"43,keyasint,omitempty"` // the other user has read up to here
	First  uint64 `cbor:"44,keyasint,omitempty"` // first message that follows; earlier ones must be fetched. welcome: lowest position after the login

	Left  []string `cbor:"45,keyasint,omitempty"` // users who are no longer in the group
	Trace string   `cbor:"46,keyasint,omitempty"` // trace context of the sender: a W3C traceparent

	TokenMS uint32 `cbor:"47,keyasint,omitempty"` // time until the session's token expires
	Addr    string `cbor:"48,keyasint,omitempty"` // the address that the node advertises for this transport

	Revision uint32 `cbor:"55,keyasint,omitempty"` // welcome, sync: see NodeRevision

	Replayed Flag `cbor:"60,keyasint,omitempty"` // deliver: read from the store to catch up; the head before it has counted it
	FromNow  Flag `cbor:"61,keyasint,omitempty"` // sync without at: begin at the login, and replay nothing earlier

	// Recount in a sync asks for a head with the new unread count after each recall. That head has it too.
	Recount Flag `cbor:"112,keyasint,omitempty"`

	// Of a live message to a client.
	Request Flag `cbor:"-"` // send: the sender waits for an answer, so the deliver has its time-out
	Once    Flag `cbor:"-"` // send: if its outcome is open, the result is Unknown instead of another attempt

	// A ping with one of these says whether the user sees the application from now on. A session
	// begins in the foreground.
	Background Flag `cbor:"65,keyasint,omitempty"`
	Foreground Flag `cbor:"66,keyasint,omitempty"`

	// Progress in a login: the client wants pongs while it sends, and in the JSON form large frames in
	// parts. In a pong: the next Count WebSocket messages are the parts of one frame.
	Progress Flag `cbor:"70,keyasint,omitempty"`

	// Handover is a step in the orderly move of an id that a Go program or a fenced slot holds.
	// Nodes ignore it from other clients.
	Handover uint32 `cbor:"110,keyasint,omitempty"`
	// Description in a login, or with the step Ready, is what such a holder says about its id, for operators.
	Description string `cbor:"140,keyasint,omitempty"`
	// WaitMS in a login is how long the client waits for its welcome. 0: it names no limit.
	WaitMS uint32 `cbor:"111,keyasint,omitempty"`

	Revised    uint64     `cbor:"71,keyasint,omitempty"` // the at of the last revision that a stored message includes
	Edited     uint64     `cbor:"72,keyasint,omitempty"` // when it was last edited, in milliseconds since 1970
	Key        string     `cbor:"73,keyasint,omitempty"` // of a reaction
	Offset     uint32     `cbor:"74,keyasint,omitempty"` // append: bytes of the message before this piece
	Open       Flag       `cbor:"75,keyasint,omitempty"` // the stored message grows by append frames
	End        Flag       `cbor:"76,keyasint,omitempty"` // append: the message is whole
	Incomplete Flag       `cbor:"77,keyasint,omitempty"` // it was ended because its author fell silent
	Reactions  []Reaction `cbor:"78,keyasint,omitempty"` // to a stored message

	Order     uint64 `cbor:"115,keyasint,omitempty"` // of a change: rises with each call, and stays in its retries
	IfVersion uint64 `cbor:"116,keyasint,omitempty"` // edit: only if the text is as it was after this change

	// Of a room, also in the head of a list.
	Data       string `cbor:"79,keyasint,omitempty"` // the application's JSON; a stored message may have some too
	AllHistory Flag   `cbor:"80,keyasint,omitempty"` // members read messages sent before they joined
	RoomAt     uint64 `cbor:"81,keyasint,omitempty"` // head: the at of the last room frame

	Muted      Flag   `cbor:"87,keyasint,omitempty"` // the user gets no pushes for this conversation
	OwnData    string `cbor:"88,keyasint,omitempty"` // the user's own data for it
	OwnAt      uint64 `cbor:"89,keyasint,omitempty"` // head: the at of the last change of these two
	SetMuted   Flag   `cbor:"90,keyasint,omitempty"` // prefer: muted counts, also if it is absent
	SetOwnData Flag   `cbor:"91,keyasint,omitempty"` // likewise for own_data
	LastSeen   uint64 `cbor:"92,keyasint,omitempty"` // when a user who is offline was last connected, in milliseconds since 1970
	Imported   Flag   `cbor:"93,keyasint,omitempty"` // a stored message has its original time, and is never unread

	// Of streamed messages, see Terms.
	Exclusive   Flag   `cbor:"100,keyasint,omitempty"`
	Stopped     Flag   `cbor:"101,keyasint,omitempty"` // it was ended by a stop
	Author      uint64 `cbor:"102,keyasint,omitempty"`
	StoppableBy string `cbor:"103,keyasint,omitempty"`
	Claim       string `cbor:"104,keyasint,omitempty"` // of an open message: see ClaimWon; of a status or a job's end: see MessageWaiting

	// Of a send with keep. The deliver of a job that was scheduled has the first two.
	Schedule   string `cbor:"220,keyasint,omitempty"` // the key under which the message waits until it is due
	Due        uint64 `cbor:"221,keyasint,omitempty"` // in milliseconds since 1970
	Unschedule string `cbor:"222,keyasint,omitempty"` // the key of a waiting message to remove; the frame is no message itself

	// Of the deliver of a request with a key: see KeyCheck.
	Digest    uint64 `cbor:"230,keyasint,omitempty"`
	FormerKey uint64 `cbor:"231,keyasint,omitempty"`

	Payload []byte `cbor:"-"`
	Props   []byte `cbor:"-"` // see Forward.Props; no form of this package has them
}
