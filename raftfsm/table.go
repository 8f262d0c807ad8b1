package raftfsm

import (
	"fmt"

	"imroute/mesh/wire"
)

// Table is the Raft state machine: the state on which all members agree. It has no lock, clock or I/O. To share a Table
// between goroutines, use FSM. Create one with NewTable.
type Table struct {
	meta
	nodes   map[wire.NodeID]*member
	byName  map[string]*member
	removed map[wire.NodeID]uint64 // ids that may never return, with the index of their removal; 16 bytes each
	tokens  map[string]Token
	keys    map[string]APIKey
	bans    bans
	blocks  blocks
	groups  *GroupRules
	stamps  stampLogs

	formerKeys []FormerKey // views share the slice

	blocksOf, ruleBytesOf tally

	owners  owners
	stripes [stripes]stripe
	rows    int // including void rows
	w       writer
	sweep   sweep

	topics      topics
	filters     filters
	held        heldTopics
	maxHoldings int // MaxHoldings, except in tests

	routeIndexes, topicIndexes nameIndexes
}

// meta is the part of the state that fits into one record.
type meta struct {
	ClusterID    uint64   `cbor:"1,keyasint"`
	Generation   uint16   `cbor:"2,keyasint"`
	Epochs       uint64   `cbor:"3,keyasint"` // the counter of the latest epoch
	FeatureLevel uint32   `cbor:"4,keyasint"`
	Settings     Settings `cbor:"5,keyasint"`
	CACert       []byte   `cbor:"6,keyasint"`
	// HashKey decides where rows lie in memory. 0: the cluster was founded before
	// TrustFeatureLevel.
	HashKey wire.HashKey `cbor:"7,keyasint,omitempty"`
	// FoundedAt is the feature level of KindInit. 0: below RevisionFeatureLevel. Nothing reads it, but it is part
	// of the state that nodes compare.
	FoundedAt uint32 `cbor:"8,keyasint,omitempty"`
	// Automatic lists those ids in Table.removed that no operator has removed, oldest first. Views share the slice.
	Automatic []wire.NodeID `cbor:"9,keyasint,omitempty"`

	Versions Versions `cbor:"220,keyasint,omitempty"` // views share the slice
	Offer    Offer    `cbor:"221,keyasint,omitzero"`  // the latest; see standingOffer

	IDKinds IDKinds `cbor:"191,keyasint,omitempty"` // from ProgramFeatureLevel on; views share the slice
}

// member is a node with what only the table needs.
type member struct {
	Node
	batch lastBatch
	owner uint32 // its ordinal in owners, unless it is Down
}

// lastBatch is the latest batch of an incarnation. A repeated proposal gets the same answer.
type lastBatch struct {
	Seq    uint64 `cbor:"1,keyasint,omitempty"`
	Digest uint64 `cbor:"2,keyasint,omitempty"` // of the ops, to notice a different batch under the same number
	Result Result `cbor:"3,keyasint,omitzero"`
}

// NewTable returns the table of a cluster that does not exist yet. The first command has to be
// KindInit.
func NewTable() *Table {
	t := &Table{
		FeatureLevel: BaseFeatureLevel, Settings: Settings{Voters: DefaultVoters},
		nodes:   make(map[wire.NodeID]*member),
		byName:  make(map[string]*member),
		removed: make(map[wire.NodeID]uint64),
		tokens:  make(map[string]Token),
		keys:    make(map[string]APIKey),

		maxHoldings: MaxHoldings,
	}
	for i := range t.stripes {
		t.stripes[i] = newStripe(&t.w)
		t.topics.stripes[i] = newDir(&t.w)
	}
	return t
}

// Apply executes the command of the Raft entry at index, which has that term. It keeps strings and
// byte slices of c.
func (t *Table) Apply(index, term uint64, c *Command) Result {
	r, _ := t.apply(noLocks{}, index, term, c)
	return r
}

func (t *Table) apply(l locks, index, term uint64, c *Command) (Result, []Event) {
	r, events := t.execute(l, index, term, c)
	if r.Index == 0 {
		r.Index = index
	}
	for i := range events {
		events[i].Index = index
	}
	t.reclaim(l)
	return r, events
}

func (t *Table) execute(l locks, index, term uint64, c *Command) (Result, []Event) {
	if err := c.checkFields(); err != nil {
		return refuse(wire.BadRequest, "%s: %v", c.Kind, err), nil
	}
	if c.Kind == KindNoop {
		return Result{Code: wire.OK}, nil
	}
	if t.ClusterID == 0 && c.Kind != KindInit {
		return refuse(wire.Refused, "the cluster has not been initialised"), nil
	}
	if c.Kind != KindInit && c.needs() > t.FeatureLevel {
		return refuse(wire.BadRequest, "%s needs feature level %d, the cluster agreed on %d", c.Kind, c.needs(), t.FeatureLevel), nil
	}
	if c.Kind == KindBatch {
		return t.batch(l, index, c)
	}
	l.lockAll()
	defer l.unlockAll()
	if c.isDurable() && c.Kind != KindRecover && t.standingOffer().ID != 0 {
		return refuse(wire.Unavailable, "this cluster is giving way to another one with its name and secret: try again"), nil
	}
	change, level := t.change, t.FeatureLevel
	if c.Stamp.Number != 0 {
		change = t.changeOnce
	}
	r, events := change(index, term, c)
	if r.Code == wire.OK {
		t.recordVersion(c, level)
	}
	return r, events
}

// change executes every command but KindBatch. Its cost does not depend on the number of routes.
func (t *Table) change(index, term uint64, c *Command) (Result, []Event) {
	switch c.Kind {
	case KindInit:
		return t.init(c), nil
	case KindNodeJoin:
		return t.nodeJoin(index, c)
	case KindNodeUp:
		return t.nodeUp(c)
	case KindNodeExpire:
		return t.nodeExpire(term, c)
	case KindNodeDrain:
		return t.nodeDrain(c)
	case KindNodeDown:
		return t.nodeDown(c)
	case KindNodeSpare:
		return t.nodeSpare(c)
	case KindNodeStop:
		return t.nodeStop(c)
	case KindNodeRole:
		return t.nodeRole(c)
	case KindNodeKeys:
		return t.nodeKeys(c)
	case KindNodeSigns:
		return t.nodeSigns(c), nil
	case KindFormerKeys:
		t.putFormerKeys(c.FormerKeys)
		return Result{Code: wire.OK}, nil
	case KindFormerKeysEnd:
		return t.endFormerKeys(c), nil
	case KindFormerKeysDate:
		return t.dateFormerKeys(c), nil
	case KindProtect:
		return t.protect(c.Protections), nil
	case KindUnprotect:
		return t.unprotect(c.Protections), nil
	case KindRecordIDKinds:
		return t.recordIDKinds(c.IDKinds), nil
	case KindRemoveIDKinds:
		return t.removeIDKinds(c.IDKinds), nil
	case KindRotate:
		return t.rotate(c)
	case KindNodeRemove:
		return t.nodeRemove(index, c)
	case KindTokenCreate:
		return t.tokenCreate(c), nil
	case KindTokenRevoke:
		if _, ok := t.tokens[c.ID]; !ok {
			return refuse(wire.Refused, "there is no token %q", c.ID), nil
		}
		delete(t.tokens, c.ID)
		return Result{Code: wire.OK}, nil
	case KindKeyCreate:
		return t.keyCreate(c), nil
	case KindKeyRevoke:
		return t.keyRevoke(c), nil
	case KindBan:
		return t.ban(c.Ban, c.byOperator())
	case KindUnban:
		return t.endBans(func(b Ban) bool { return b.Client == c.Ban.Client }), nil
	case KindBansEnd:
		return t.endBans(func(b Ban) bool { return b.Over(c.ExpiresUnix) }), nil
	case KindBlock:
		return t.block(c.Blocks, c.byOperator())
	case KindUnblock:
		return t.unblock(c.Blocks)
	case KindGroupRules:
		return t.changeGroupRules(c.GroupRules, c.byOperator())
	case KindSetSettings:
		var events []Event
		if len(t.Settings.History) == 0 && len(c.Settings.History) > 0 || !t.Settings.Database && c.Settings.Database {
			events = []Event{{Kind: HistoryFounded}}
		}
		t.Settings.change(c.Settings)
		if c.Inherited != (Inherited{}) {
			t.Settings.Inherited = c.Inherited
		}
		return Result{Code: wire.OK}, events
	case KindFeatureLevel:
		return t.raiseLevel(c)
	case KindRecover:
		return t.recover(c)
	case KindOffer, KindGiveWay:
		return t.changeOffer(c), nil
	case KindAcceptOffer:
		return t.acceptOffer(c), nil
	}
	return refuse(wire.BadRequest, "unknown command kind %d", c.Kind), nil
}

func (t *Table) init(c *Command) Result {
	if t.ClusterID != 0 {
		if t.ClusterID != c.ClusterID {
			return refuse(wire.Refused, "this is cluster %016x already", t.ClusterID)
		}
		return Result{Code: wire.OK}
	}
	t.ClusterID = c.ClusterID
	if c.Level >= DeliveryFeatureLevel { // earlier releases ignore these fields
		t.Generation, t.Epochs = c.Generation, c.Seq
	}
	t.CACert = c.CACert
	t.Settings.change(c.Settings)
	t.FeatureLevel = max(t.FeatureLevel, c.Level)
	if c.Level >= RevisionFeatureLevel {
		t.FoundedAt = c.Level
	}
	t.HashKey, t.w.hash = c.HashKey, c.HashKey
	return Result{Code: wire.OK}
}

func (t *Table) tokenCreate(c *Command) Result {
	old, ok := t.tokens[c.ID]
	switch {
	case ok && string(old.Hash) == string(c.Hash) && old.ExpiresUnix == c.ExpiresUnix:
		return Result{Code: wire.OK}
	case ok:
		return refuse(wire.Refused, "there is another token %q: choose another id", c.ID)
	case len(t.tokens) >= MaxTokens:
		return refuse(wire.Refused, "%d join tokens exist: revoke some", len(t.tokens))
	}
	t.tokens[c.ID] = Token{ID: c.ID, Hash: c.Hash, ExpiresUnix: c.ExpiresUnix, Uses: c.Uses, Name: c.Name, Role: c.Role}
	return Result{Code: wire.OK}
}

// recover starts a new generation. Epochs of earlier generations are lower than all new ones.
func (t *Table) recover(c *Command) (Result, []Event) {
	if c.Generation <= t.Generation {
		return refuse(wire.Refused, "generation is %d already", t.Generation), nil
	}
	t.Generation, t.Epochs, t.Offer = c.Generation, c.Seq, Offer{}
	var events []Event
	for _, m := range byKey(t.nodes) {
		events = append(events, t.down(m)...)
	}
	return Result{Code: wire.OK}, events
}

// Lookup returns the live route of a client. It does not allocate.
func (t *Table) Lookup(c wire.ClientID) (Route, bool) {
	k := makeKey(t.HashKey, c)
	return t.lookup(&t.stripes[stripeOf(k.h)], k)
}

func (t *Table) lookup(s *stripe, k key) (Route, bool) {
	pl, ok := s.find(k)
	if !ok {
		return Route{}, false
	}
	v := pl.page().value(pl.off)
	o := t.owners.list[v.owner]
	if !o.live {
		return Route{}, false
	}
	return o.route(k.ClientID, v), true
}

// Hash is View.Hash of the present table.
func (t *Table) Hash() uint64 {
	return t.Grab(0).Hash()
}

func refuse(code wire.Code, format string, args ...any) Result {
	return Result{Code: code, Text: fmt.Sprintf(format, args...)}
}
