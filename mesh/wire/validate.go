package wire

import (
	"errors"
	"fmt"
)

// Limits of the texts in a frame, in bytes. With these limits no valid frame exceeds MaxHeader.
const (
	MaxToken    = 4 << 10
	MaxText     = 1 << 10
	maxNodeName = 255
	maxAddr     = 128
	maxAddrs    = 8
	maxTicket   = 128
	MaxTrace    = 128
)

// MaxLoginToken limits the token of a login or renew frame, in bytes.
const MaxLoginToken = 24 << 10

// carriesToken reports whether frames of this type may be as long as MaxLoginHeader.
func (t Type) carriesToken() bool { return t == TypeLogin || t == TypeRenew }

// typeRule declares a type of frame. Nodes and the Go SDK read it through the methods in traits.go.
type typeRule struct {
	name     string // in JSON
	traits   trait
	required needs
}

type needs []requiredField

var typeRules = [...]typeRule{
	TypeLogin: {
		name: "login", traits: byClient,
		required: needs{needClient, needInstance, needAttempt, needVersion},
	},
	TypeWelcome: {
		name: "welcome", traits: byServer,
		required: needs{needEpoch, needNode, needIdle, needMaxPayload},
	},
	TypeWaiting: {name: "waiting", traits: byServer, required: needs{needTimeout}},
	TypeSend:    {name: "send", traits: byClient | answered | withPayload | withData, required: needs{needRecipient, needID}},
	TypeDeliver: {
		name: "deliver", traits: byBoth | withPayload | withData,
		required: needs{needFrom, needInstance, needID, needEpoch},
	},
	TypeAck:      {name: "ack", traits: byClient, required: needs{needInstance, needID}},
	TypeResult:   {name: "result", traits: byServer, required: needs{needID, needCode}},
	TypePing:     {name: "ping", traits: byClient},
	TypePong:     {name: "pong", traits: byServer},
	TypeKick:     {name: "kick", traits: byServer, required: needs{needCode}},
	TypeGoaway:   {name: "goaway", traits: byServer, required: needs{needCode}},
	TypeBye:      {name: "bye", traits: byClient},
	TypeJoin:     {name: "join", traits: byClient | answered, required: needs{needTo, needID}},
	TypeLeave:    {name: "leave", traits: byBoth | answered, required: needs{needTo}}, // and id or code: see missing
	TypeWatch:    {name: "watch", traits: byClient | answered | withIDs, required: needs{needIDs, needID}},
	TypeUnwatch:  {name: "unwatch", traits: byClient | answered | withIDs, required: needs{needID}},
	TypePresence: {name: "presence", traits: byServer, required: needs{needClient, needOwner, needOwnerEpoch}},

	TypeSync:  {name: "sync", traits: byClient | storedQuery, required: needs{needID}},
	TypeHead:  {name: "head", traits: byServer | inConversation | withData, required: needs{needTo}},
	TypeFetch: {name: "fetch", traits: byClient | storedQuery | inConversation, required: needs{needTo, needID}},
	TypeEntry: {
		name: "entry", traits: byServer | withPayload | withData,
		required: needs{needRe, needFrom, needInstance, needSeq},
	},
	TypeMark:   {name: "mark", traits: byBoth | storedChange, required: needs{needTo, needSeq}},
	TypeRecall: {name: "recall", traits: byBoth | storedChange, required: needs{needTo, needSeq}},

	TypeMembers: {name: "members", traits: byServer | withIDs, required: needs{needTo}},

	TypeRenew: {name: "renew", traits: byClient | answered, required: needs{needID, needToken}},
	TypeReset: {name: "reset", traits: byServer},

	TypeBlock:   {name: "block", traits: byClient | answered, required: needs{needTo, needID}},
	TypeUnblock: {name: "unblock", traits: byClient | answered, required: needs{needTo, needID}},
	TypeBlocked: {name: "blocked", traits: byBoth | answered | withIDs, required: needs{needID}},

	TypeList: {
		name: "list", traits: byClient | storedQuery | inConversation,
		required: needs{needID},
	},

	TypeEdit: {
		name: "edit", traits: byBoth | storedRevision | withText | withPayload,
		required: needs{needTo, needSeq},
	},
	TypeAppend: {
		name: "append", traits: byBoth | storedRevision | withText | withPayload | withData,
		required: needs{needTo, needSeq},
	},
	TypeReact: {
		name: "react", traits: byBoth | storedRevision | withText | withKey,
		required: needs{needTo, needSeq},
	},
	TypeUnreact: {
		name: "unreact", traits: byBoth | storedRevision | withKey,
		required: needs{needTo, needSeq},
	},
	TypeReactions: {
		name: "reactions", traits: byBoth | storedQuery | inConversation | withKey | withIDs,
		required: needs{needTo, needSeq, needID},
	},

	TypeRoom: {name: "room", traits: byServer | inConversation | withData, required: needs{needTo}},
	TypeRoster: {
		name: "roster", traits: byBoth | storedQuery | inConversation,
		required: needs{needTo, needID},
	},

	TypePrefer: {name: "prefer", traits: byBoth | storedChange, required: needs{needTo}},
	TypeUnread: {name: "unread", traits: byClient | storedQuery, required: needs{needID}},

	TypeData: {
		name: "data", traits: byBoth | storedRevision | withText | withPayload,
		required: needs{needTo, needSeq},
	},
	TypeStop: {name: "stop", traits: byClient | storedRevision, required: needs{needTo, needSeq}},
	TypeRestart: {
		name: "restart", traits: byServer | revises | inConversation | withPayload | withData,
		required: needs{needTo, needSeq},
	},

	TypeCredit:  {name: "credit", traits: byClient},
	TypeDeclare: {name: "declare", traits: byClient | answered, required: needs{needTo, needID}},
	TypeStart:   {name: "start", traits: byBoth, required: needs{needTo}},

	TypeResume: {name: "resume", traits: byBoth},

	TypeStatus: {name: "status", traits: byClient | storedChange, required: needs{needTo, needInstance}},
}

// requiredField is a field by its name in JSON, and the condition under which a frame lacks the
// field.
type requiredField struct {
	name    string
	missing func(f *Frame) bool
}

var (
	needClient     = requiredField{"client", func(f *Frame) bool { return f.Client == "" }}
	needInstance   = requiredField{"instance", func(f *Frame) bool { return f.Instance == 0 }}
	needAttempt    = requiredField{"attempt", func(f *Frame) bool { return f.Attempt == 0 }}
	needVersion    = requiredField{"version", func(f *Frame) bool { return f.Version == 0 }}
	needEpoch      = requiredField{"epoch", func(f *Frame) bool { return f.Epoch == 0 && len(f.ToSlots) == 0 }}
	needNode       = requiredField{"node", func(f *Frame) bool { return f.Node == "" }}
	needIdle       = requiredField{"idle_ms", func(f *Frame) bool { return f.IdleMS == 0 }}
	needMaxPayload = requiredField{"max_payload", func(f *Frame) bool { return f.MaxPayload == 0 }}
	needTimeout    = requiredField{"timeout_ms", func(f *Frame) bool { return f.TimeoutMS == 0 }}
	needRecipient  = requiredField{"to", func(f *Frame) bool { return f.To == "" && f.Kind != ToAll && f.Kind != ToOthers }}
	needTo         = requiredField{"to", func(f *Frame) bool { return f.To == "" }}
	needFrom       = requiredField{"from", func(f *Frame) bool { return f.From == "" }}
	needID         = requiredField{"id", func(f *Frame) bool { return f.ID == 0 }}
	needCode       = requiredField{"code", func(f *Frame) bool { return f.Code == 0 }}
	needIDs        = requiredField{"ids", func(f *Frame) bool { return len(f.IDs) == 0 && f.To == "" }}
	needSeq        = requiredField{"seq", func(f *Frame) bool { return f.Seq == 0 }}
	needToken      = requiredField{"token", func(f *Frame) bool { return f.Token == "" }}
	needRe         = requiredField{"re", func(f *Frame) bool { return f.Re == 0 }}
	needOwner      = requiredField{"node", func(f *Frame) bool { return f.Online != 0 && f.Node == "" }}
	needOwnerEpoch = requiredField{"epoch", func(f *Frame) bool { return f.Online != 0 && f.Epoch == 0 }}
)

// name is the type's name in JSON, or "" for an unknown type.
func (t Type) name() string { return t.rule().name }

func (t Type) String() string {
	if n := t.name(); n != "" {
		return n
	}
	return fmt.Sprintf("type_%d", uint8(t))
}

var ackNames = []string{AckNone: "none", AckOwner: "owner", AckClient: "client"}

func (a AckMode) String() string { return Name(ackNames, a, "ack") }

// ParseAckMode reads "none", "owner" or "client".
func ParseAckMode(s string) (AckMode, error) { return ParseName[AckMode](ackNames, s, "ack") }

// Validate checks the sender and the fields of a frame. The error names the type and the field. The
// caller checks the payload limit, and that a login comes first and only once.
func (f *Frame) Validate(fromClient bool) error {
	if f.Type.name() == "" {
		return fmt.Errorf("type is %d: not one of version %d", uint8(f.Type), ProtocolVersion)
	}
	rules := &typeRules[f.Type]
	if fromClient && !f.Type.has(byClient) {
		return fmt.Errorf("%s: only servers send this; clients send %s", f.Type, clientTypes())
	}
	if !fromClient && !f.Type.has(byServer) {
		return fmt.Errorf("%s: only clients send this", f.Type)
	}
	for i := range rules.required {
		if need := &rules.required[i]; need.missing(f) {
			return fmt.Errorf("%s: %s is missing", f.Type, need.name)
		}
	}
	if f.Type == TypeLeave && (fromClient && f.ID == 0 || !fromClient && f.Code == 0) {
		return fmt.Errorf("leave: %s is missing", map[bool]string{true: "id", false: "code"}[fromClient])
	}
	if fromClient && f.Type.ChangesStore() && f.ID == 0 {
		return fmt.Errorf("%s: id is missing", f.Type)
	}
	if err := f.fields(); err != nil {
		return fmt.Errorf("%s: %w", f.Type, err)
	}
	return nil
}

// fields checks the value of each field, and that long fields do not come together.
func (f *Frame) fields() error {
	message := f.Type == TypeSend || f.Type == TypeDeliver || f.Type == TypeEntry
	switch {
	case f.Ack > AckClient:
		return fmt.Errorf("ack is %d: want 0 (none), 1 (owner) or 2 (client)", uint8(f.Ack))
	case f.Slot != 0 && len(f.ToSlots) > 0:
		return errors.New("give either slot or to_slots")
	case f.Keep > 1:
		return fmt.Errorf("keep is %d: want 0 or 1", uint8(f.Keep))
	case f.Request|f.Once != 0 && (f.Type != TypeSend || f.Kind != ToClient || f.Keep != 0):
		return errors.New("request and once are allowed only in live messages to a client")
	case f.Request != 0 && (f.Ack != AckOwner || f.Re != 0):
		return errors.New("a request has the ack owner, and is no answer")
	case f.Online > 1:
		return fmt.Errorf("online is %d: want 0 or 1", uint8(f.Online))
	case len(f.Payload) > 0 && !f.Type.has(withPayload):
		return errors.New("payload is not allowed here")
	case len(f.Trace) > MaxTrace || f.Trace != "" && !message:
		return fmt.Errorf("traceparent: want at most %d bytes, and only with a message", MaxTrace)
	case len(f.IDs) > 0 && (!f.Type.has(withIDs) || len(f.Groups) > 0 || len(f.Addrs) > 0 || f.Text != ""):
		return errors.New("ids is not allowed here")
	case len(f.Left) > 0 && (f.Type != TypeMembers || f.Token != ""):
		return errors.New("left is not allowed here")
	case (f.Missed != 0 || len(f.MissedIDs) > 0) && (f.Type != TypeResult || f.Token != "" || len(f.Addrs) > 0):
		return errors.New("missed is not allowed here")
	case len(f.Groups) > 0 && (f.Type != TypeLogin || len(f.Addrs) > 0 || f.Text != ""):
		return errors.New("groups is not allowed here")
	}
	if err := f.storedFields(); err != nil {
		return err
	}
	if f.Digest|f.FormerKey != 0 && f.Type != TypeDeliver {
		return errors.New("digest and former_key are not allowed here")
	}
	mayHaveKey := f.Request != 0 || f.Type == TypeDeliver && f.TimeoutMS != 0 // see Forward.RequestKey
	if f.Type != TypeEntry && (f.Re != 0 || f.ReInstance != 0 && !mayHaveKey || f.Fault != 0) {
		switch {
		case !message:
			return errors.New("re is not allowed here")
		case f.Re == 0:
			return errors.New("re is missing")
		case f.ReInstance == 0:
			return errors.New("re_instance is missing")
		case f.Kind != ToClient:
			return errors.New("re is allowed only in messages to one client")
		}
	}
	if err := f.address(); err != nil {
		return err
	}
	if f.Type == TypeSend {
		return nil // all other fields are ignored
	}
	if err := f.clients(); err != nil {
		return err
	}
	return f.sizes()
}

// storedFields checks the fields that only stored messages and their conversations use. It runs for every frame, and
// cmp.Or would cost as much as its checks.
func (f *Frame) storedFields() error {
	if err := f.refs(); err != nil {
		return err
	}
	if err := f.revisions(); err != nil {
		return err
	}
	if err := f.room(); err != nil {
		return err
	}
	if err := f.terms(); err != nil {
		return err
	}
	if err := f.preferences(); err != nil {
		return err
	}
	return f.schedule()
}

// refs checks the messages that a message passes on.
func (f *Frame) refs() error {
	switch {
	case len(f.Refs) == 0:
		return nil
	case f.Type != TypeSend && f.Type != TypeDeliver && f.Type != TypeEntry:
		return errors.New("refs is not allowed here")
	case f.Type == TypeSend && f.Keep == 0:
		return errors.New("refs is allowed only in messages that are stored: set keep")
	}
	return CheckRefs(f.Refs)
}

// CheckRefs tells why a frame cannot carry refs.
func CheckRefs(refs []Ref) error {
	size := 0
	for _, r := range refs {
		if r.Kind != ToClient && r.Kind != ToGroup || r.Kind.ValidateTo(r.To) != nil || r.Seq == 0 {
			return errors.New("refs: want the kind client or group, to and seq of each message")
		}
		size += len(r.To) + 10
	}
	if len(refs) > MaxRefs || size > maxRefsBytes {
		return fmt.Errorf("refs has %d entries: at most %d of %d bytes together", len(refs), MaxRefs, maxRefsBytes)
	}
	return nil
}

// address checks to. The rules depend on the kind.
func (f *Frame) address() error {
	kind := f.Kind
	if f.Type.has(inConversation) && kind != ToClient && kind != ToUser && kind != ToGroup {
		return fmt.Errorf("kind is %s: want client or group", kind)
	}
	switch f.Type {
	case TypeJoin, TypeLeave:
		if kind == ToClient {
			kind = ToGroup
		}
		if kind != ToGroup && kind != ToService {
			return fmt.Errorf("kind is %s: want group or service", kind)
		}
		if kind == ToService && f.Keep != 0 {
			return errors.New("keep is allowed only for groups")
		}
	case TypeBlock, TypeUnblock:
		if kind != ToClient && kind != ToUser {
			return fmt.Errorf("kind is %s: only users can be blocked", kind)
		}
	case TypeDeclare: // to is a pattern, which the node checks
		if len(f.To) > MaxClientID {
			return fmt.Errorf("to is %d bytes long: at most %d", len(f.To), MaxClientID)
		}
		return nil
	case TypeMembers:
		kind = ToGroup
	case TypeWatch, TypeUnwatch, TypePresence:
		if kind == ToGroup && f.Type != TypePresence {
			if len(f.IDs) > 0 {
				return errors.New("ids is not allowed with a group")
			}
			return kind.ValidateTo(f.To)
		}
		if f.To != "" && f.To != FriendsList {
			return fmt.Errorf("to is %.40q: want %s, or ids", f.To, FriendsList)
		}
		return nil
	}
	if !kind.Known() {
		return kind.ValidateTo(f.To)
	}
	if f.To == "" {
		return nil // typeRules knows whether to is required
	}
	if err := kind.ValidateTo(f.To); err != nil {
		return fmt.Errorf("to: %w", err)
	}
	return nil
}

// clients checks all client ids but to, and the tenant.
func (f *Frame) clients() error {
	check := func(field, id string) error {
		if err := (ClientID{ID: id}).Validate(); err != nil {
			return fmt.Errorf("%s: %w", field, err)
		}
		return nil
	}
	for _, list := range [...]struct {
		field string
		ids   []string
	}{{"ids", f.IDs}, {"left", f.Left}, {"missed_ids", f.MissedIDs}} {
		for _, id := range list.ids {
			if err := check(list.field, id); err != nil {
				return err
			}
		}
	}
	if f.Client != "" {
		if err := check("client", f.Client); err != nil {
			return err
		}
	}
	if f.From != "" {
		if err := check("from", f.From); err != nil {
			return err
		}
	}
	return ClientID{Tenant: f.Tenant, ID: "x"}.Validate() // its errors say "tenant"
}

func (f *Frame) sizes() error {
	maxToken := MaxToken
	if f.Type.carriesToken() {
		maxToken = MaxLoginToken
	}
	switch {
	case len(f.Token) > maxToken:
		return fmt.Errorf("token is %d bytes long: at most %d", len(f.Token), maxToken)
	case len(f.Text) > MaxText:
		return fmt.Errorf("text is %d bytes long: at most %d", len(f.Text), MaxText)
	case len(f.Description) > MaxDescription:
		return fmt.Errorf("description is %d bytes long: at most %d", len(f.Description), MaxDescription)
	case f.Type == TypeResume && len(f.Ticket) > maxTicket:
		return fmt.Errorf("ticket is %d bytes long: at most %d", len(f.Ticket), maxTicket)
	case len(f.Node) > maxNodeName:
		return fmt.Errorf("node is %d bytes long: at most %d", len(f.Node), maxNodeName)
	case len(f.Addr) > maxAddr || f.Addr != "" && f.Type != TypeWelcome:
		return fmt.Errorf("addr: want at most %d bytes, and only in a welcome", maxAddr)
	case len(f.Addrs) > maxAddrs:
		return fmt.Errorf("addrs has %d entries: at most %d", len(f.Addrs), maxAddrs)
	case len(f.MissedIDs) > MaxMissedIDs:
		return fmt.Errorf("missed_ids has %d entries: at most %d", len(f.MissedIDs), MaxMissedIDs)
	case WatchIDs(f.Left) < len(f.Left):
		return fmt.Errorf("left has %d entries: at most %d of %d bytes together", len(f.Left), MaxWatchIDs, MaxWatchBytes)
	case WatchIDs(f.IDs) < len(f.IDs):
		return fmt.Errorf("ids has %d entries: at most %d of %d bytes together; watch the others with another frame",
			len(f.IDs), MaxWatchIDs, MaxWatchBytes)
	case LoginGroups(f.Groups) < len(f.Groups):
		return fmt.Errorf("groups has %d entries: at most %d of %d bytes together; join the others after the login",
			len(f.Groups), MaxLoginGroups, MaxLoginGroupBytes)
	}
	for _, g := range f.Groups {
		if err := ToGroup.ValidateTo(g); err != nil {
			return fmt.Errorf("groups: %w", err)
		}
	}
	for _, a := range f.Addrs {
		if len(a) > maxAddr {
			return fmt.Errorf("addrs: an entry of %d bytes: at most %d", len(a), maxAddr)
		}
	}
	return nil
}

// RefBytes returns about how much memory refs take.
func RefBytes(refs []Ref) (n int) {
	for _, r := range refs {
		n += 64 + len(r.To)
	}
	return n
}
