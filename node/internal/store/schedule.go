package store

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/store/mqttstate"
	"imroute/node/internal/transport/handover"
)

// A scheduled message is an id row that has the Send which is to follow. When the message is due, the writer submits that
// Send (schedule_scan.go), and one transaction stores the message and deletes the row. So it is sent once, whichever
// writers try.
//
//	id row of the recipient:  t owner 0 group 0 key → schedule
//
// A group has no rows of its own, so those for groups belong to the name of the programs. The store's namespace has:
//
//	T d time number …       the row's index, in the order in which the writer sends
//	T r recipient time …    a second index, for a recipient's next due time
//	T n owner               the number of rows that count towards one limit
//	T e row                 an endedSchedule
//	T x time row            when that may be deleted
//
// recipient, owner and row are hashes there, so no name outlasts a schedule.
const (
	rowSchedule = "t"

	indexDue        = "Td"
	indexRecipient  = "Tr"
	attributeCounts = "Tn"
	attributeEnded  = "Te"
	indexEnded      = "Tx"
)

// Limits of scheduled messages.
const (
	MaxScheduledPayload = 64 << 10
	MaxScheduleDistance = 10 * 365 * 24 * time.Hour
)

const (
	// scheduleMemory is how long the store knows the calls for a schedule that has ended. No op is retried for so long.
	scheduleMemory = 10 * time.Minute
	// A due message that exceeds its tenant's quota is tried again after pauses that double between these.
	firstPostponement, lastPostponement = 5 * time.Second, 15 * time.Minute
)

// Scheduling is the part of an op that concerns a scheduled message. The op's Tenant, From and To name the rest.
type Scheduling struct {
	Key string `cbor:"1,keyasint"`
	Due int64  `cbor:"2,keyasint,omitempty"` // in milliseconds since 1970
	// Own says that the key is one of the sender's user. Otherwise all servers and back ends share it.
	Own bool `cbor:"3,keyasint,omitempty"`
	// FromSession says that the policy has allowed the message, and must do so again when the message is due.
	FromSession bool `cbor:"4,keyasint,omitempty"`
	// Call orders the ops of one caller, and stays the same in retries. A Send or a DropSchedule has that of the
	// Schedule which it ends.
	Call wire.Stamp `cbor:"5,keyasint"`
	// StoreFull is set by the writer in an Unschedule, which then must not add rows.
	StoreFull bool `cbor:"6,keyasint,omitempty"`
	// ByJoinHook says that the join hook has allowed the message, and must do so again. It belongs to Format11.
	ByJoinHook bool `cbor:"7,keyasint,omitempty"`
	// Holder is the epoch of the session, if an id schedules a message for itself. It belongs to Format11.
	Holder wire.Epoch `cbor:"8,keyasint,omitempty"`
}

// schedule is the value of the id row.
type schedule struct {
	Message []byte        `cbor:"1,keyasint"` // the Send, as AppendChange writes it
	Next    int64         `cbor:"2,keyasint"` // when the writer submits it: the due time, unless it was postponed
	Pause   time.Duration `cbor:"3,keyasint,omitempty"`
	Call    wire.Stamp    `cbor:"4,keyasint"`
	Calls   wire.StampLog `cbor:"5,keyasint"` // the last number of each caller
	Fence   scheduleFence `cbor:"6,keyasint,omitzero"`
}

// scheduleFence keeps the late call of an id's former holder from undoing that of a later one. It lasts as long as a call can
// be late, and no longer, because the next cluster with the same database begins with lower epochs.
type scheduleFence struct {
	Holder wire.Epoch `cbor:"1,keyasint"`
	Until  int64      `cbor:"2,keyasint"` // in milliseconds
}

// endedSchedule keeps a late or repeated op from bringing back a message that was sent, replaced or removed.
type endedSchedule struct {
	Until     int64         `cbor:"1,keyasint"`
	Calls     wire.StampLog `cbor:"2,keyasint"`
	RemovedBy wire.Stamp    `cbor:"3,keyasint,omitzero"` // the Unschedule that found the message
	Fence     scheduleFence `cbor:"4,keyasint,omitzero"`
}

type scheduleRules interface {
	needScheduleRows(*Op)
	needEndedSchedules(*Op)

	schedule(*Op) Answer
	unschedule(*Op) Answer
	dropSchedule(*Op) Answer
	forgetSchedules(*Op) Answer
}

// ScheduledID returns the id under which the message of a call is stored when it is due. The ids of a sender must rise,
// which due times do not, so each such message is a sender of its own, like one with a key.
func ScheduledID(call wire.MessageID) wire.MessageID {
	return wire.MessageID{Instance: wire.Stamp{Caller: call.Instance}.Key(fmt.Sprint(call.Counter)) | 1, Counter: 1}
}

// ScheduleRow names the row of an op that has a Scheduling.
func ScheduleRow(o *Op) IDRowName {
	id, owner, group := o.To.Name, "", ""
	if o.Scheduling.Own {
		owner = UserOf(o.From)
	}
	if o.To.Kind == wire.ToGroup {
		id, group = handover.StoredSender, o.To.Name
	}
	key := rowSchedule + owner + "\x00" + group + "\x00" + o.Scheduling.Key
	return IDRowName{wire.ClientID{Tenant: o.Tenant, ID: id}, []byte(key)}
}

// AllScheduled is the range of all scheduled messages for ReadIndex.
func AllScheduled() Keys { return Under([]byte(indexDue)) }

func (n IDRowName) isSchedule() bool { return bytes.HasPrefix(n.Key, []byte(rowSchedule)) }

// parties is the reverse of ScheduleRow. owner is empty for a key that servers share.
func (n IDRowName) parties() (owner string, to Address) {
	ownerName, rest, _ := bytes.Cut(n.Key[len(rowSchedule):], []byte{0})
	if group, _, _ := bytes.Cut(rest, []byte{0}); len(group) > 0 {
		return string(ownerName), Address{wire.ToGroup, string(group)}
	}
	return string(ownerName), Address{Name: n.ID.ID}
}

func keyWith(prefix string, numbers ...uint64) []byte {
	key := append(make([]byte, 0, len(prefix)+8*len(numbers)), prefix...)
	for _, n := range numbers {
		key = binary.BigEndian.AppendUint64(key, n)
	}
	return key
}

func (n IDRowName) hash() uint64 { return hashOfNames(n.ID.Tenant, n.ID.ID, string(n.Key)) }

func recipientHash(tenant string, to Address) uint64 {
	return hashOfNames(tenant, to.Kind.String(), to.Name)
}

// recipientEntry returns the key of a row in indexRecipient.
func (n IDRowName) recipientEntry(s *schedule) []byte {
	_, to := n.parties()
	return indexKey(keyWith(indexRecipient, recipientHash(n.ID.Tenant, to), uint64(s.Next)), n)
}

// limit returns the key of the count that includes a row, and its limit. Users are counted apart from servers, so that
// no user can use up the alarms of an id.
func (n IDRowName) limit() (key []byte, most uint64, reached mqttstate.Limit) {
	owner, to := n.parties()
	if owner != "" {
		return keyWith(attributeCounts, hashOfNames(n.ID.Tenant, owner)), mqttstate.MaxUserSchedules, mqttstate.UserSchedulesLimit
	}
	return keyWith(attributeCounts, recipientHash(n.ID.Tenant, to)), mqttstate.MaxRecipientSchedules, mqttstate.RecipientSchedulesLimit
}

func checkScheduling(o *Op) error {
	switch s := o.Scheduling; {
	case s == nil || s.Call.Number == 0:
		return errors.New("the op names no schedule")
	case o.Kind == Schedule && (s.Due <= 0 || o.ID != 1 && o.JobKey == nil):
		return errors.New("the op has no due time, or no id of its own")
	case o.Streamed || len(o.Refs) > 0:
		return errors.New("a scheduled message cannot be open, or forward others")
	default:
		return errors.Join(wire.CheckScheduleKey(s.Key), checkTerms(o))
	}
}

// decoded reads a value that encoded has written. The stores check what they read, so that cannot fail.
func decoded[T any](value []byte) *T {
	v := new(T)
	_ = wire.Unmarshal(value, v)
	return v
}

func encoded(v any) []byte {
	value, _ := wire.Marshal(v) // every field has a form in CBOR
	return value
}

func (d *Txn[K]) needScheduleRows(o *Op) {
	if d.needScheduleNamed(ScheduleRow(o)); o.Queueing != nil && o.Kind != Send {
		d.needDueJobs(o)
	}
}

func (d *Txn[K]) needScheduleNamed(name IDRowName) {
	var store K
	count, _, _ := name.limit()
	d.needIDRow(name.ID.ID, name.Key)
	d.needAttribute(store, count)
	d.needAttribute(store, keyWith(attributeEnded, name.hash()))
}

// partyOf returns the sender whose deletion removes a scheduled message, or "". What a program has sent to its ids outlasts
// the sending id.
func partyOf(o *Op) string {
	if q := o.Queueing; q != nil && q.ByProgram && q.OfKind {
		return ""
	}
	return o.From
}

func withoutScheduling(o *Op) *Op {
	message := *o
	message.Kind, message.Scheduling = Send, nil
	return &message
}

// pendingSchedule returns the message that waits in a row, or nil.
func (d *Txn[K]) pendingSchedule(name IDRowName) *schedule {
	if row := d.idRow(name.ID.ID, name.Key); row != nil {
		return decoded[schedule](row.Value)
	}
	return nil
}

// endedSchedule returns what is left of a row, or nil.
func (d *Txn[K]) endedSchedule(row uint64) *endedSchedule {
	var store K
	if n := d.attribute(store, keyWith(attributeEnded, row)); n != nil {
		return decoded[endedSchedule](n.Value)
	}
	return nil
}

// callsFor returns the calls that have taken effect on a row.
func (d *Txn[K]) callsFor(name IDRowName) wire.StampLog {
	if pending := d.pendingSchedule(name); pending != nil {
		return pending.Calls
	}
	if ended := d.endedSchedule(name.hash()); ended != nil {
		return ended.Calls
	}
	return nil
}

// fenceAfter returns the fence of a row after a call. ok is false if the call comes from a former holder.
func (d *Txn[K]) fenceAfter(name IDRowName, call *Scheduling) (fence scheduleFence, ok bool) {
	if pending := d.pendingSchedule(name); pending != nil {
		fence = pending.Fence
	} else if ended := d.endedSchedule(name.hash()); ended != nil {
		fence = ended.Fence
	}
	if call.Holder == 0 {
		return fence, true
	}
	isLate := call.Holder < fence.Holder && d.Time.UnixMilli() < fence.Until
	return scheduleFence{call.Holder, d.Time.Add(scheduleMemory).UnixMilli()}, !isLate
}

func (d *Txn[K]) scheduleCount(key []byte) uint64 {
	var store K
	if n := d.attribute(store, key); n != nil {
		return binary.BigEndian.Uint64(n.Value)
	}
	return 0
}

// setSchedule writes a row with its indexes and its count. A nil s deletes the row.
func (d *Txn[K]) setSchedule(name IDRowName, s *schedule, sender string) {
	var store K
	countKey, _, _ := name.limit()
	count := d.scheduleCount(countKey)
	if former := d.pendingSchedule(name); former != nil {
		d.dropIDRow(name.ID.ID, name.Key)
		d.dropAttribute(store, name.recipientEntry(former))
		count--
	}
	if s != nil {
		index := keyWith(indexDue, uint64(s.Next), s.Call.Number) // a caller's messages for one moment keep their order
		d.putIDRow(name.ID.ID, name.Key, IDRow{Value: encoded(s), Index: index, Party: UserOf(sender)})
		d.putAttribute(store, Attribute{Key: name.recipientEntry(s)})
		count++
	}
	if count == 0 {
		d.dropAttribute(store, countKey)
	} else {
		d.putAttribute(store, Attribute{Key: countKey, Value: keyWith("", count)})
	}
}

// endSchedule deletes a row, and remembers its calls for a while.
func (d *Txn[K]) endSchedule(name IDRowName, ended endedSchedule) {
	var store K
	row := name.hash()
	d.setSchedule(name, nil, "")
	d.dropEndedSchedule(row)
	ended.Until = d.Time.Add(scheduleMemory).UnixMilli()
	d.putAttribute(store, Attribute{Key: keyWith(attributeEnded, row), Value: encoded(ended)})
	d.putAttribute(store, Attribute{Key: keyWith(indexEnded, uint64(ended.Until), row)})
}

func (d *Txn[K]) dropEndedSchedule(row uint64) {
	var store K
	if ended := d.endedSchedule(row); ended != nil {
		d.dropAttribute(store, keyWith(attributeEnded, row))
		d.dropAttribute(store, keyWith(indexEnded, uint64(ended.Until), row))
	}
}

func (d *Txn[K]) schedule(o *Op) Answer {
	name, call := ScheduleRow(o), o.Scheduling.Call
	if o.Queueing != nil {
		if answer, isRepeat := d.earlierJob(o); isRepeat {
			return answer
		}
	}
	if o.JobKey != nil {
		if answer, isRepeat := d.repeatOfJob(o); isRepeat {
			return answer
		}
	} else if d.Senders[o.Sender].ID != 0 { // the message has been sent, so this is answered as its duplicate
		return d.send(withoutScheduling(o))
	}
	calls := d.callsFor(name)
	if calls.Applied(call.Caller) >= call.Number {
		return Answer{Code: wire.Stored}
	}
	fence, ok := d.fenceAfter(name, o.Scheduling)
	if !ok {
		return Answer{Code: wire.Superseded}
	}
	if count, most, reached := name.limit(); d.pendingSchedule(name) == nil && d.scheduleCount(count) >= most {
		return Full(reached)
	}
	message := Change{Op: *o}
	message.Kind = Send
	s := &schedule{Message: AppendChange(nil, &message), Next: o.Scheduling.Due, Call: call, Fence: fence}
	s.Calls = calls.With(call.Caller, call.Number)
	if !d.reserveIDRow(name.ID.ID, name.Key, encoded(s)) {
		return d.overQuota(o.Tenant)
	}
	d.dropEndedSchedule(name.hash())
	d.dropDueJobs(o)
	d.setSchedule(name, s, partyOf(o))
	return Answer{Code: wire.Stored}
}

// unschedule answers OK if the call has removed a message, and Gone if there was none. For an unknown key it adds rows,
// because it may have overtaken its message. So that case needs space, and the others do not.
func (d *Txn[K]) unschedule(o *Op) Answer {
	name, call := ScheduleRow(o), o.Scheduling.Call
	if calls := d.callsFor(name); calls.Applied(call.Caller) < call.Number {
		fence, ok := d.fenceAfter(name, o.Scheduling)
		ended := endedSchedule{Calls: calls.With(call.Caller, call.Number), Fence: fence}
		switch {
		case !ok:
			return Answer{Code: wire.Superseded}
		case d.dropDueJobs(o), d.pendingSchedule(name) != nil:
			ended.RemovedBy = call
		case d.endedSchedule(name.hash()) != nil:
		case o.Scheduling.StoreFull:
			return Full(mqttstate.StoreLimit)
		case !d.take(o.Tenant, MessageBytes):
			return d.overQuota(o.Tenant)
		}
		d.endSchedule(name, ended)
	}
	if ended := d.endedSchedule(name.hash()); ended != nil && ended.RemovedBy == call {
		return Answer{Code: wire.OK}
	}
	return Answer{Code: wire.Gone}
}

// sendDue carries out a Send that has a Scheduling. The answer is Gone if that schedule has ended or was replaced.
func (d *Txn[K]) sendDue(o *Op) Answer {
	name := ScheduleRow(o)
	s := d.pendingSchedule(name)
	if s == nil || s.Call != o.Scheduling.Call {
		return Answer{Code: wire.Gone}
	}
	size := idRowSize(name.Key, d.idRow(name.ID.ID, name.Key).Value)
	d.count(o.Tenant, -size) // the message takes the place of the row
	answer := d.sendNow(withoutScheduling(o), o.Scheduling)
	if answer.Code != wire.Full {
		d.endSchedule(name, endedSchedule{Calls: s.Calls, Fence: s.Fence})
		return answer
	}
	d.count(o.Tenant, size)
	s.Pause = min(max(2*s.Pause, firstPostponement), lastPostponement)
	s.Next = d.Time.Add(s.Pause).UnixMilli()
	d.setSchedule(name, s, partyOf(o))
	return answer
}

func (d *Txn[K]) dropSchedule(o *Op) Answer {
	name := ScheduleRow(o)
	if s := d.pendingSchedule(name); s == nil || s.Call != o.Scheduling.Call {
		return Answer{Code: wire.Gone}
	}
	d.dropScheduleNamed(name)
	return Answer{Code: wire.OK}
}

// dropScheduleNamed removes the message of a row, if there is one.
func (d *Txn[K]) dropScheduleNamed(name IDRowName) {
	if s := d.pendingSchedule(name); s != nil {
		d.endSchedule(name, endedSchedule{Calls: s.Calls, Fence: s.Fence})
	}
}

// endedEntryBytes is the size of a key in indexEnded. The payload of a ForgetSchedules has several such keys.
const endedEntryBytes = len(indexEnded) + 2*8

func checkEndedSchedules(o *Op) error {
	if len(o.Payload)%endedEntryBytes != 0 {
		return errors.New("the op names no ended schedules")
	}
	return nil
}

func endedEntry(key []byte) (until int64, row uint64) {
	return int64(binary.BigEndian.Uint64(key[len(indexEnded):])), binary.BigEndian.Uint64(key[len(indexEnded)+8:])
}

func (d *Txn[K]) needEndedSchedules(o *Op) {
	var store K
	for key := range slices.Chunk(o.Payload, endedEntryBytes) {
		_, row := endedEntry(key)
		d.needAttribute(store, keyWith(attributeEnded, row))
	}
}

func (d *Txn[K]) forgetSchedules(o *Op) Answer {
	for key := range slices.Chunk(o.Payload, endedEntryBytes) {
		until, row := endedEntry(key)
		if ended := d.endedSchedule(row); ended != nil && ended.Until == until {
			d.dropEndedSchedule(row)
		}
	}
	return Answer{Code: wire.OK}
}
