package coordinator

import (
	"context"
	"slices"
	"strings"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/access"
	"imroute/node/internal/base/nostore"
	"imroute/node/internal/routing"
	"imroute/node/internal/routing/ownership"
	"imroute/node/internal/store"
	"imroute/node/internal/store/writerconn"
	"imroute/node/internal/transport/handover"
	"imroute/raftfsm"
)

// Session is a client's connection. *gateway.Session implements it.
type Session interface {
	ownership.Holder
	access.Client
	// Queue puts a frame behind the messages that wait to be written. With wire.Overloaded there is
	// no space until Drained is closed. Any other code means that the session has ended.
	Queue(f *wire.Frame) wire.Code
	QueueShared(f *wire.Shared) wire.Code
	// QueueCorked is QueueShared, but the write may wait for the release of a cork.
	QueueCorked(f *wire.Shared, cork *ownership.Cork) wire.Code
	Drained() <-chan struct{}
	// ListStored keeps a change for the client's next session, and ReportLoss reports a gap: see package replay.
	ListStored(c *ownership.Multicast)
	ReportLoss()

	// Answer answers a frame with an id that is neither a message nor another op.
	Answer(id uint64, o wire.Outcome)
}

// Clients serves the sessions of this node. *handler.Clients implements it.
type Clients interface {
	// KeptToShares gets each message to a group that a sender here has stored. It must not block.
	KeptToShares(op *store.Op)
	// StoreSkipped reports that the writer has left changes out, which sessions without sync then never get. It must not block.
	StoreSkipped()
	// Screens reports whether the back end's hook sees a session's messages to a kind of recipient.
	Screens(s Session, kind wire.Kind) bool
	// ReviewStop follows store.Unreviewed. It makes stop name the text that the hook allows, if any.
	ReviewStop(ctx context.Context, stop *store.Op) *wire.Error
	// AnnounceRoom is access.Guard.AnnounceRoom, and MayActFor is the policy's method.
	AnnounceRoom(group wire.Topic, done func(error))
	MayActFor(ctx context.Context, user wire.ClientID, group string) *wire.Error
	// MaySendDue is the policy's method for a message without a session: a scheduled one, or a part of a commit.
	// RefusedDue reports that one was not stored.
	MaySendDue(ctx context.Context, op *store.Op) *wire.Error
	RefusedDue(op *store.Op, why *wire.Error)
	// ServeJobs gives a session a Worker, unless it has one or is about to get one. It returns false if the session cannot
	// have any, and must not block. ServeAllJobs does that for each session for which ExpectsJobs is true.
	ServeJobs(s ownership.Holder) bool
	ServeAllJobs()
	// IsHeld reports whether a session is that of an id which a program holds.
	IsHeld(s Session) bool
}

// Send stores a message, and tells end when it is stored. m and refs are valid during the call
// only. Recipients see id, and the store recognises a repeated message by it.
func (k *Coordinator) Send(end routing.Sender, m *wire.Forward, id store.SendID, refs []wire.Ref, timeout time.Duration) {
	counter := m.Counter
	op := k.messageOf(m, id)
	op.Refs = slices.Clone(refs)
	if op.Streamed {
		k.open(op, timeout, func(o wire.Outcome) { end.Ended(counter, o) })
		return
	}
	if !op.Exclusive { // the caller has asked for nothing that needs the later format
		op.Author = 0
	}
	answer := func(a store.Answer, why *wire.Error) {
		if why == nil && a.Code == wire.Forbidden { // see store.Queue
			why = wire.Errorf(a.Code, access.TextUninvited)
		}
		end.Ended(counter, outcome(a, why))
	}
	if k.mayReachShares(&op) {
		answer = k.alsoToShares(op, answer)
	}
	k.Do(op, timeout, answer)
}

func (k *Coordinator) mayReachShares(op *store.Op) bool {
	return op.To.Kind == wire.ToGroup && k.cfg.Table.Filters() != nil
}

func (k *Coordinator) alsoToShares(op store.Op, answer func(store.Answer, *wire.Error)) func(store.Answer, *wire.Error) {
	return func(a store.Answer, why *wire.Error) {
		if why == nil && a.Code == wire.Stored {
			k.clients.KeptToShares(&op)
		}
		answer(a, why)
	}
}

// maxIDRowsOp bounds the payload of an op for the rows of an id. The largest one has a state, a reply and messages.
const maxIDRowsOp = 2*writerconn.MaxPayload + handover.MaxOutgoingBytes + handover.MaxOutgoing*(2<<10)

// messageOf returns the op for a message, with a copy of its content.
func (k *Coordinator) messageOf(m *wire.Forward, id store.SendID) store.Op {
	op := k.sendOf(m, id)
	op.SetContent(m.Props, m.Payload)
	op.Streamed, op.Uninvited, op.Relay, op.Trace = m.Open, m.Uninvited, m.Relay, m.Trace
	if t := m.Terms; t != nil {
		op.Data, op.Author, op.Exclusive, op.StoppableBy = t.Data, t.Author, t.Exclusive, t.StoppableBy
	}
	return op
}

// sendOf returns the op for a message, without its content. Conversations are between users, so only
// a message whose Props name the device may go to one.
func (k *Coordinator) sendOf(m *wire.Forward, id store.SendID) store.Op {
	to := strings.Clone(m.To)
	if len(m.Props) > 0 && m.Kind == wire.ToClient {
		to = store.UserOf(to)
	}
	op := store.Op{
		Kind: store.Send, Tenant: m.Tenant, From: m.From, To: store.AddressOf(m.Kind, to), Sender: id.Instance, ID: id.Counter,
		JobKey: id.Job,
	}
	id.Queueing.Sent = k.cfg.Clock.Now().UnixMilli()
	k.setQueueing(&op, id.Queueing)
	return op
}

// setQueueing lets a direct message be a job, as soon as all nodes know of queues.
func (k *Coordinator) setQueueing(op *store.Op, q store.Queueing) {
	if op.To.Kind == wire.ToClient && k.hasQueues() {
		q.OfKind = k.IsOfKind(wire.ClientID{Tenant: op.Tenant, ID: op.To.Name})
		q.LookForRequest(k.cfg.Clock.Now())
		op.Queueing = &q
	}
}

// outcome is the answer to an op as its sender gets it.
func outcome(a store.Answer, why *wire.Error) wire.Outcome {
	if why != nil {
		return wire.Outcome{Code: why.Code, Text: why.Text}
	}
	if a.Code == wire.Full {
		return wire.Outcome{Code: a.Code, Text: store.LimitOf(a)}
	}
	return wire.Outcome{Code: a.Code, Seq: uint64(a.Seq), At: uint64(a.At), Text: reasons[a.Code]}
}

// reasons explain answers of the store.
var reasons = map[wire.Code]string{
	wire.BadRequest:  "this sender has used this key or id for another message: each message needs its own, and a retry must have the same content",
	wire.Gone:        "the message, or one that it forwards, was recalled, deleted or never stored",
	wire.OutOfOrder:  "a message with a higher id was stored first, and this one was not stored or has been deleted",
	wire.RateLimited: "this user has as many streamed messages open as --max-open-streams allows",
	wire.Unknown:     "this id is so old that the search for its message was given up: check the history",
}

// maxContent limits a stored message together with its MQTT properties.
const maxContent = 1<<20 + 256<<10

// Do brings an op to the writer. answer is called once, from any goroutine. With wire.Timeout the
// op may have taken effect, and may be repeated. The Coordinator keeps op. A recall here leaves the message's
// continuations: see Recall.
func (k *Coordinator) Do(op store.Op, timeout time.Duration, answer func(store.Answer, *wire.Error)) {
	if err := op.Check(); err != nil {
		answer(store.Answer{}, wire.Errorf(wire.BadRequest, "%v", err))
		return
	}
	answer = k.stamp(&op, answer)
	_, payload := op.Content()
	tooLarge := len(payload) > writerconn.MaxPayload || len(op.Payload) > maxContent
	if store.ConcernsIDRows(op.Kind) {
		if len(op.Payload) > maxIDRowsOp {
			answer(store.Answer{}, wire.Errorf(wire.TooLarge, "the store takes at most %d bytes in one value", writerconn.MaxPayload))
			return
		}
	} else if tooLarge && op.Kind != store.Command { // a command has a limit of its own
		answer(store.Answer{}, wire.Errorf(wire.TooLarge, "a stored message has at most %d bytes", writerconn.MaxPayload))
		return
	}
	op.Withheld = k.withholds(&op)
	if op.Kind == store.Leave {
		op.FormerMarks = k.cfg.Table.FeatureLevel() >= raftfsm.ProgramFeatureLevel
	}
	if refusedHere(&op) {
		answer(store.Answer{}, nostore.ErrRefused)
		return
	}
	if why := k.found(); why != nil {
		answer(store.Answer{}, why)
		return
	}
	if store.Ends(op.Kind) && k.mayReachShares(&op) {
		answer = k.endToShares(op, answer)
	}
	if op.Kind == store.Join && !op.SelfMade || op.Kind == store.SetRoom {
		answer = k.afterAllNodesKnow(op, answer)
	}
	if op.Kind == store.Append || op.Kind == store.End {
		k.addPiece(op, timeout, answer)
		return
	}
	if op.Kind == store.Stop {
		k.stopStream(op, timeout, answer)
		return
	}
	if op.Kind == store.SetData && answerOf(string(op.Payload)) != 0 {
		k.inSteps(k.fillContinuation, op, timeout, answer)
		return
	}
	k.writerConn.Add(op, timeout, answer)
}

// withholds reports whether a block keeps an op from the other user.
func (k *Coordinator) withholds(op *store.Op) bool {
	if !mayBeBlocked(op) {
		return false
	}
	to := wire.ClientID{Tenant: op.Tenant, ID: op.To.Name}
	if store.TraitsOf(op.Kind).Blocks == store.EitherBlock {
		return k.rules().EitherBlocks(to, op.From)
	}
	return k.rules().Blocks(to, op.From)
}

func mayBeBlocked(op *store.Op) bool {
	return op.To.Kind == wire.ToClient && store.TraitsOf(op.Kind).Blocks != store.NoBlock
}

// DoAll carries out ops, and returns their answers. It returns after the first error. Up to 250 ops are on
// their way at the same time, and the timeout applies to each, and to a wait for the blocks: see AwaitRules.
func (k *Coordinator) DoAll(ctx context.Context, timeout time.Duration, ops ...store.Op) ([]store.Answer, error) {
	if slices.ContainsFunc(ops, func(op store.Op) bool { return mayBeBlocked(&op) }) {
		if _, why := k.AwaitRules(ctx, timeout); why != nil {
			return nil, why
		}
	}
	all := make([]store.Answer, 0, len(ops))
	for some := range slices.Chunk(ops, store.StepOps) {
		answers, err := k.doTogether(ctx, timeout, some)
		if err != nil {
			return nil, err
		}
		all = append(all, answers...)
	}
	return all, nil
}

func (k *Coordinator) doTogether(ctx context.Context, timeout time.Duration, ops []store.Op) ([]store.Answer, error) {
	answers, done := make([]store.Answer, len(ops)), make(chan *wire.Error, len(ops))
	for i, op := range ops {
		k.Do(op, timeout, func(a store.Answer, why *wire.Error) {
			answers[i] = a
			done <- why
		})
	}
	for range ops {
		select {
		case why := <-done:
			if why != nil {
				return nil, why
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return answers, nil
}

// dispatch gives a change to the sessions here that it concerns.
func (k *Coordinator) dispatch(c *live) {
	k.gathered.before(c)
	if uint64(c.At) != k.position.Load()+1 || store.IsGap(&c.Change) {
		k.gathered.endRun()
		k.begins(c.At) // a restore changes memberships without Join or Leave changes
	}
	k.position.Store(uint64(c.At)) // first, so that a new reader asks the store for this change
	audience := store.TraitsOf(c.Kind).Audience
	if audience == store.Unheard || c.Kind == store.Erase && c.Seq == 0 { // that group had no messages
		return
	}
	l := k.cfg.Router.Incarnation()
	if l != nil && removes(&c.Change) {
		defer k.withdraw(&c.Change) // after the readers, which may add what waits in them to replay lists
	}
	if l != nil && c.Kind == store.Erase && c.To.Kind == wire.ToGroup {
		for _, m := range l.Topics.Members(wire.Topic{Tenant: c.Tenant, Kind: wire.TopicGroup, Name: c.To.Name}) {
			k.recordDeletedUser(m.Session, c.To)
		}
	}
	if c.To.Kind == wire.ToGroup && audience != store.Parties && audience != store.OwnDevices {
		if l == nil {
			return
		}
		group := wire.Topic{Tenant: c.Tenant, Kind: wire.TopicGroup, Name: c.To.Name}
		if k.cfg.Table.Filters() != nil && isPlainMessage(&c.Change) {
			k.cfg.Router.ToFilters(group, c.plain)
		}
		if audience == store.Recipients {
			k.gathered.add(c, l.Topics.Members(group))
			return
		}
		for _, m := range l.Topics.Members(group) {
			k.give(m.Session, c)
		}
		if audience == store.Readers {
			return
		}
		for _, r := range k.formerMembers.concerned(group, &c.Change) {
			if r.may(c.To) { // a renewed token may have taken the group away
				r.offer(c)
			}
		}
		return
	}
	users := append(make([]string, 0, 2), store.UserOf(c.From))
	if c.To.Kind == wire.ToClient && c.To.Name != users[0] && !c.Withheld && audience != store.OwnDevices {
		users = append(users, c.To.Name)
	}
	for _, user := range users {
		id := wire.ClientID{Tenant: c.Tenant, ID: user}
		for _, r := range k.readersOf(id) {
			if r.synced.Load() {
				r.offer(c.encoded())
			}
		}
		if l == nil || user != c.To.Name || !isPlainMessage(&c.Change) && c.Kind != store.Queued {
			continue
		}
		// Clients that do not use sync.
		if !k.giveAsJob(l, id, c) {
			k.giveToID(l, id, c)
		}
		for _, device := range k.devices.of(id) {
			k.giveToID(l, wire.ClientID{Tenant: c.Tenant, ID: device}, c)
		}
	}
}

// giveToID gives a direct message to the open session of an id, to those that have lost the id and may not have ended
// yet, and then to its ended ones that have a replay list. In this order, one that moves on meanwhile is not left out.
func (k *Coordinator) giveToID(l *routing.Incarnation, id wire.ClientID, c *live) {
	open, closing := l.Holders(id)
	k.give(open, c)
	for _, s := range closing {
		k.give(s, c)
	}
	for _, s := range l.Replay.AbsentOf(id) {
		if s != open && !slices.Contains(closing, s) {
			k.give(s, c)
		}
	}
}

// give passes changes to a session. One that does not use sync gets messages only while it has
// space.
func (k *Coordinator) give(s ownership.Holder, changes ...*live) {
	if s == nil {
		return
	}
	if r := k.syncedReader(s); r != nil {
		r.offerToMember(changes)
		return
	}
	sender := senderOf(s)
	for _, c := range changes {
		if isPlainMessage(&c.Change) && c.Sender != sender && !forOtherDevice(s, &c.Change) {
			_ = s.QueueStored(c.asMulticast(), c.gather.corkOrNil()) // a client that wants to miss nothing uses sync
		}
	}
}

// syncedReader returns the Reader of a session that uses sync, or nil.
func (k *Coordinator) syncedReader(s ownership.Holder) *Reader {
	for _, r := range k.readersOf(wire.ClientID{Tenant: s.Client().Tenant, ID: s.Client().User()}) {
		if r.s == s && r.synced.Load() {
			return r
		}
	}
	return nil
}
