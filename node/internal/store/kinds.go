package store

import "imroute/mesh/wire"

// Kind says what an Op does. The numbers are stored, so they are append-only. Their order means
// nothing: what is true of a kind stands in the table below.
type Kind uint8

const (
	Send   Kind = 1 // a message: Sender, ID, Payload, [Refs]
	Recall Kind = 2 // the payload of message Seq goes
	Read   Kind = 3 // the user has read everything up to message Seq
	Join   Kind = 4 // the user becomes a member of the group, until Leave
	Leave  Kind = 5
	Forget Kind = 6 // the messages up to Seq are deleted; a change from format 3 on

	Expire  Kind = 7  // see Expiry
	Pushed  Kind = 8  // see PushMark
	Rule    Kind = 9  // see RuleSetting
	Renew   Kind = 10 // see Renewal
	Check   Kind = 11 // members keep their state as it is now, to compare checksums
	Upgrade Kind = 12 // the rows take format 3
	Begin   Kind = 13 // see Renewal
	// Erase deletes the user From. A direct conversation loses its messages up to Seq and its marks,
	// and leaves all lists. In a group, which the user must have left, the user's name goes from
	// marks and recalled messages.
	Erase     Kind = 14
	Quota     Kind = 15 // see QuotaSetting
	Retire    Kind = 16 // see Retirement
	Command   Kind = 17 // for the MQTT state of sessions, see CommandOf
	Decisions Kind = 18 // for the MQTT state too, see DecisionsOp

	// Revisions of message Seq, see state.go.
	Edit    Kind = 19 // Payload replaces its own
	React   Kind = 20 // see reactions.go
	Unreact Kind = 21
	Append  Kind = 22 // see stream.go
	End     Kind = 23
	Abandon Kind = 24 // an End because the author has fallen silent
	Retract Kind = 35 // takes the reaction of a deleted user out of a group

	// See room.go.
	SetRoom    Kind = 25 // see RoomSetting
	Reveal     Kind = 26 // the member From may read the earlier messages, if the room allows it
	DeleteRoom Kind = 27

	SetCursor    Kind = 55 // see cursor.go
	MarkDeletion Kind = 56 // see deletion_stamps.go
	Stay         Kind = 57 // a Join that makes nobody a member, and only leaves its stamp

	Prefer         Kind = 30 // a user's preferences for a conversation, see preferences.go
	SetLastSeen    Kind = 31 // when a user was last seen, see seen.go
	DeleteLastSeen Kind = 32

	// More revisions.
	SetData  Kind = 40 // see data.go
	Claim    Kind = 41 // see authors.go; its change begins the text again
	Reappend Kind = 42 // the change of an Append after that
	Stop     Kind = 43 // an End at whatever length the text has
	Stall    Kind = 44 // the author has fallen silent, so a Claim wins

	// Steps of large jobs, see steps.go.
	Index Kind = 50 // the store indexes more of what it had before Format7
	Trim  Kind = 51 // a part of a deletion, which Payload describes in the terms of the store
	Prune Kind = 52 // see Pruning

	// The rows of ids, see id_rows.go.
	DropIDRow    Kind = 60
	LoadState    Kind = 61 // see id_state.go
	SaveState    Kind = 62
	ClearState   Kind = 63 // a SaveState that only deletes the value, so a full store takes it
	ExpireIDRows Kind = 64 // see Expiries

	// Stored messages that wait for an id, or have failed.
	Reserve  Kind = 65 // see attempts.go
	Cancel   Kind = 66
	SetAside Kind = 67 // see set_aside.go
	Retry    Kind = 68
	Discard  Kind = 69
	Retried  Kind = 70
	Wake     Kind = 71 // see waking.go

	FenceState Kind = 72 // see id_fence.go

	ReplaceState Kind = 73 // see state_repair.go
	Count        Kind = 74 // see totals_count.go

	// Jobs, see queue.go and finish.go.
	OpenQueue   Kind = 80
	Queued      Kind = 81 // the change of a Send that is no chat message
	ReserveJobs Kind = 82 // see Reservation
	Finish      Kind = 83
	Commit      Kind = 84 // a SaveState that also finishes its message, or has parts
	CancelJob   Kind = 85
	Revisit     Kind = 86
	GiveUp      Kind = 87

	// Scheduled messages, see schedule.go.
	Schedule        Kind = 75
	Unschedule      Kind = 76
	DropSchedule    Kind = 77 // removes one that its sender may no longer send
	ForgetSchedules Kind = 78 // deletes what is left of some that have ended
)

// kinds is the one place that tells the kinds apart. A Kind without an entry is unknown, and refused
// everywhere. docs/develop/contributing.md says how to add one.
var kinds = [256]Traits{
	Send: {
		Maker: AnyUser, In: AnyConversation, Blocks: RecipientsBlock, Format: Format2, Space: NeedsSpace,
		check: checkTerms, need: txnRules.needSend, rule: txnRules.send, write: Rows.AddMessage,
		Audience: Recipients, fillFrame: fillMessage, InFeed: "message", describe: describeMessage,
	},
	Recall: {
		Maker: Author, Frame: wire.TypeRecall, In: AnyConversation, Format: Format2,
		need: txnRules.needMessage, rule: txnRules.recall, write: Rows.AddRecall,
		Audience: Holders, Removes: OneMessage, fillFrame: fillRecall, InFeed: "recall",
	},
	Read: {
		Maker: Member, Frame: wire.TypeMark, In: AnyConversation, Blocks: EitherBlock, Format: Format2,
		need: txnRules.needRead, rule: txnRules.read, write: Rows.AddMark,
		Audience: Parties, fillFrame: fillMark, InFeed: "read",
	},
	Join: {
		Maker: AnyUser, Frame: wire.TypeJoin, In: OnlyGroups, Format: Format2, Space: NeedsSpace,
		build: buildMembership, explain: whyNoJoin, targets: only("membership"),
		need: txnRules.needJoin, rule: txnRules.join, write: Rows.AddJoin,
		Audience: Parties, fillFrame: fillJoin, InFeed: "join",
	},
	Leave: {
		Maker: AnyUser, Frame: wire.TypeLeave, In: OnlyGroups, Format: Format2,
		build: buildMembership, targets: only("membership"),
		need: txnRules.needLeave, rule: txnRules.leave, write: Rows.AddLeave,
		Audience: Parties, fillFrame: fillLeave, InFeed: "leave",
	},
	Forget: {
		Maker: Operator, In: AnyConversation, Format: Format2, Bulk: true,
		need: needOnlyTop, rule: txnRules.forget, write: Rows.AddForget, maintain: Upkeep.ForgetUnnumbered,
		Audience: Holders, Removes: EarlierMessages, fillFrame: fillForget, InFeed: "delete", describe: describeForget,
	},
	Erase: {
		Maker: Operator, In: AnyConversation, Format: Format3, Bulk: true,
		need: txnRules.needMembers, rule: txnRules.erase, write: Rows.AddErase,
		Audience: Parties, Removes: EarlierMessages, fillFrame: fillErase, InFeed: "erase",
	},

	Edit: {
		Maker: Author, Frame: wire.TypeEdit, In: AnyConversation, Blocks: RecipientsBlock, Format: Format6, Space: NeedsSpace,
		build: buildEdit, explain: WhyNot, targets: only("text"),
		need: txnRules.needEdit, rule: txnRules.edit, write: Rows.AddRevision,
		Audience: Readers, Revises: true, Removes: FormerText, fillFrame: fillEdit, InFeed: "edit", describe: describeContent,
	},
	React: {
		Maker: Reader, Frame: wire.TypeReact, In: AnyConversation, Blocks: RecipientsBlock, Format: Format6, Space: NeedsSpace,
		build: buildReaction, explain: WhyNot, targets: reactionTargets,
		check: checkReaction, need: txnRules.needReaction, rule: txnRules.react, write: Rows.AddRevision,
		Audience: Readers, Revises: true, fillFrame: fillReact, InFeed: "react", describe: describeReaction,
	},
	Unreact: {
		Maker: Reader, Frame: wire.TypeUnreact, In: AnyConversation, Format: Format6,
		build: buildReaction, explain: WhyNot, targets: reactionTargets,
		check: checkReaction, need: txnRules.needReaction, rule: txnRules.unreact, write: Rows.AddRevision,
		Audience: Readers, Revises: true, fillFrame: fillUnreact, InFeed: "unreact", describe: describeReaction,
	},
	Append: { // the feed has only the end
		Maker: Author, Frame: wire.TypeAppend, In: AnyConversation, Blocks: RecipientsBlock, Format: Format6, Space: NeedsSpace,
		build: buildPiece, explain: WhyNot,
		check: checkPiece, need: txnRules.needState, rule: txnRules.append, write: Rows.AddRevision,
		Audience: Readers, Revises: true, fillFrame: fillAppend,
	},
	End: { // a full store takes it, so that the message is not marked as incomplete
		Maker: Author, In: AnyConversation, Blocks: RecipientsBlock, Format: Format6,
		explain: WhyNot, targets: endTargets, omit: omitData,
		check: checkPiece, need: txnRules.needEnd, rule: txnRules.end, write: Rows.AddRevision,
		Audience: Readers, Revises: true, fillFrame: fillEnd, InFeed: "end", describe: describeMessage,
	},
	Abandon: {
		Maker: Node, In: AnyConversation, Format: Format6,
		need: txnRules.needEnd, rule: txnRules.abandon, write: Rows.AddRevision,
		Audience: Readers, Revises: true, fillFrame: fillEnd, InFeed: "end", describe: describeMessage,
	},
	Retract: { // its change is an Unreact
		Maker: Operator, In: OnlyGroups, Format: Format6, check: checkReaction, need: txnRules.needReaction, rule: txnRules.retract,
	},
	SetData: {
		Maker: Author, Frame: wire.TypeData, In: AnyConversation, Blocks: RecipientsBlock, Format: Format7, Space: NeedsSpace,
		build: buildData, explain: WhyNot, targets: only(targetData),
		check: checkData, need: txnRules.needData, rule: txnRules.setData, write: Rows.AddRevision,
		Audience: Readers, Revises: true, fillFrame: fillData, InFeed: "data", describe: describeData,
	},
	Claim: { // a full store takes it, because it mostly answers a repeat
		Maker: Author, In: AnyConversation, Blocks: RecipientsBlock, Format: Format7,
		need: txnRules.needClaim, rule: txnRules.claim, write: Rows.AddRevision,
		Audience: Readers, Revises: true, fillFrame: fillRestart, InFeed: "restart", describe: describeMessage,
	},
	Reappend: { // no op has this kind. Its format keeps it from clients that would add it to the former text
		Maker: Node, In: AnyConversation, Format: Format7, write: Rows.AddRevision,
		Audience: Readers, Revises: true, fillFrame: fillAppend,
	},
	Stop: { // the rule checks its maker
		Maker: AnyUser, Frame: wire.TypeStop, In: AnyConversation, Format: Format7, explain: WhyNot,
		need: txnRules.needEnd, rule: txnRules.stop, write: Rows.AddRevision,
		Audience: Readers, Revises: true, fillFrame: fillEnd, InFeed: "end", describe: describeMessage,
	},
	Stall: { // only back ends hear of it
		Maker: Node, In: AnyConversation, Format: Format7,
		need: txnRules.needListed, rule: txnRules.stall, write: Rows.AddMark,
		InFeed: "stalled", describe: describeStall,
	},

	SetRoom: {
		Maker: Operator, In: OnlyGroups, Format: Format6, Space: NeedsSpace,
		targets: roomTargets, omit: omitRoomSetting,
		check: checkRoom, need: txnRules.needRoom, rule: txnRules.setRoom, write: Rows.AddMark,
		Audience: Readers, fillFrame: fillRoom, InFeed: "room", describe: describeRoom,
	},
	DeleteRoom: {
		Maker: Operator, In: OnlyGroups, Format: Format6,
		need: txnRules.needRoom, rule: txnRules.deleteRoom, write: Rows.AddMark,
		Audience: Readers, fillFrame: fillRoom, InFeed: "room_deleted", describe: describeRoomDeletion,
	},
	Reveal: { // a SetRoom follows as its change
		Maker: Operator, In: OnlyGroups, Format: Format6, need: txnRules.needJoin, rule: txnRules.reveal,
	},

	Prefer: {
		Maker: Member, Frame: wire.TypePrefer, In: AnyConversation, Format: Format6, Space: NeedsSpace,
		build: buildPrefer, explain: whyNoPreference, targets: preferenceTargets, omit: omitPreference,
		check: checkPreference, need: txnRules.needPreferences, rule: txnRules.prefer, write: Rows.AddMark,
		Audience: OwnDevices, fillFrame: fillPrefer, InFeed: "prefer", describe: describePreferences,
	},
	// These two write only attributes. Their conversation is that of the user with themself.
	SetLastSeen:    {Maker: Node, In: AnyConversation, Format: Format6, Space: NeedsSpace, need: txnRules.needLastSeen, rule: txnRules.setLastSeen},
	DeleteLastSeen: {Maker: Operator, In: AnyConversation, Format: Format6, need: txnRules.needLastSeen, rule: txnRules.deleteLastSeen},
	SetCursor: { // likewise
		Maker: Operator, In: AnyConversation, Format: Format7, Space: NeedsSpace,
		check: checkCursor, need: txnRules.needCursor, rule: txnRules.setCursor,
	},
	// These two write only stamps.
	MarkDeletion: {
		Maker: Operator, In: AnyConversation, Format: Format7, need: txnRules.needDeletion, rule: txnRules.deletion,
	},
	Stay: {
		Maker: Member, In: OnlyGroups, Format: Format7, targets: only("membership"),
		need: txnRules.needMembers, rule: txnRules.stay,
	},

	// The rows of ids.
	DropIDRow:  {Maker: Operator, In: AnyConversation, Format: Format10, need: txnRules.needDroppedIDRow, rule: txnRules.applyDropIDRow},
	LoadState:  {Maker: AnyUser, In: AnyConversation, Format: Format10, need: txnRules.needWholeIDState, rule: txnRules.loadIDState},
	FenceState: {Maker: AnyUser, In: AnyConversation, Format: Format11, need: txnRules.needIDState, rule: txnRules.fenceIDState},
	SaveState: {
		Maker: AnyUser, In: AnyConversation, Format: Format10, Space: NeedsSpace,
		need: txnRules.needSaving, rule: txnRules.saveIDState,
	},
	ClearState:   {Maker: AnyUser, In: AnyConversation, Format: Format10, need: txnRules.needSaving, rule: txnRules.saveIDState},
	ExpireIDRows: {Maker: Node, In: AnyConversation, Format: Format10, need: txnRules.needExpiring, rule: txnRules.expireIDRows},
	ReplaceState: {
		Maker: Operator, In: AnyConversation, Format: Format11, Space: NeedsSpace,
		targets: stateOfID, need: txnRules.needIDState, rule: txnRules.replaceIDState,
	},
	Count: {Maker: Node, In: AnyConversation, Format: Format11, need: txnRules.needCount, rule: txnRules.applyCount},

	// Stored messages that wait for an id, or have failed.
	Reserve: {Maker: Node, In: AnyConversation, Format: Format10, check: checkReserve, need: txnRules.needReserve, rule: txnRules.reserve},
	Cancel: { // its change is a Recall
		Maker: Author, In: AnyConversation, Format: Format10, check: checkCancel, need: txnRules.needCancel, rule: txnRules.cancel,
	},
	SetAside: { // its change is a Read
		Maker: Node, In: AnyConversation, Blocks: EitherBlock, Format: Format10, need: txnRules.needSetAside, rule: txnRules.setAside,
	},
	Retry: { // its change reaches the nodes of the id's sessions, and no client
		Maker: Operator, In: AnyConversation, Format: Format10,
		need: txnRules.needSetAside, rule: txnRules.retry, write: Rows.AddMark, Audience: OwnDevices,
	},
	Discard: {Maker: Operator, In: AnyConversation, Format: Format10, need: txnRules.needSetAside, rule: txnRules.discard},
	Retried: {Maker: Node, In: AnyConversation, Format: Format10, need: txnRules.needSetAside, rule: txnRules.retried},
	Wake:    {Maker: Node, In: AnyConversation, Format: Format10, check: checkWake, need: txnRules.needWake, rule: txnRules.wake},

	// Jobs.
	OpenQueue: {Maker: Node, In: AnyConversation, Format: Format11, need: txnRules.needQueue, rule: txnRules.openQueue},
	Queued: { // no op has this kind
		Maker: Node, In: AnyConversation, Format: Format11, Transient: true, Audience: Recipients, fillFrame: fillQueued,
	},
	ReserveJobs: {
		Maker: Node, In: AnyConversation, Format: Format11, check: checkReserve, need: txnRules.needReservation, rule: txnRules.reserveJobs,
	},
	Finish: { // its change is a Read
		Maker: Node, In: AnyConversation, Blocks: EitherBlock, Format: Format11,
		check: checkFinish, need: txnRules.needFinish, rule: txnRules.finish,
	},
	Commit: { // likewise
		Maker: AnyUser, In: AnyConversation, Blocks: EitherBlock, Format: Format11, Space: NeedsSpace,
		need: txnRules.needSaving, rule: txnRules.saveIDState,
	},
	CancelJob: { // its change is a Recall
		Maker: AnyUser, In: AnyConversation, Format: Format11, check: checkCancel, need: txnRules.needCancelJob, rule: txnRules.cancelJob,
	},
	Revisit: { // its change reaches the nodes of the id's sessions, and no client
		Maker: Operator, In: AnyConversation, Format: Format11,
		need: txnRules.needFailing, rule: txnRules.revisit, Transient: true, Audience: OwnDevices,
	},
	GiveUp: { // its change is a Revisit
		Maker: Operator, In: AnyConversation, Format: Format11, need: txnRules.needFailing, rule: txnRules.giveUp,
	},

	// Scheduled messages. One that is due becomes a Send.
	Schedule: {
		Maker: AnyUser, In: AnyConversation, Format: Format10, Space: NeedsSpace,
		check: checkScheduling, need: txnRules.needSend, rule: txnRules.schedule,
	},
	Unschedule: {
		Maker: AnyUser, In: AnyConversation, Format: Format10,
		check: checkScheduling, need: txnRules.needScheduleRows, rule: txnRules.unschedule,
	},
	DropSchedule: {
		Maker: Node, In: AnyConversation, Format: Format10,
		check: checkScheduling, need: txnRules.needScheduleRows, rule: txnRules.dropSchedule,
	},
	ForgetSchedules: {
		Maker: Node, In: AnyConversation, Format: Format10,
		check: checkEndedSchedules, need: txnRules.needEndedSchedules, rule: txnRules.forgetSchedules,
	},

	// The following ops are no changes: they get no number, and nobody hears of them.
	Rule:      {Maker: Operator, Format: Format2, maintain: setRule},
	Quota:     {Maker: Operator, Format: Format3, maintain: setQuota},
	Check:     {Maker: Operator, Format: Format2, maintain: check},
	Expire:    {Maker: Node, Format: Format2, Bulk: true, maintain: expire},
	Pushed:    {Maker: Node, Format: Format2, maintain: setPushed},
	Renew:     {Maker: Node, Format: Format2, maintain: renew},
	Begin:     {Maker: Node, Format: Format3, maintain: renew},
	Retire:    {Maker: Node, Format: Format3, maintain: retire},
	Index:     {Maker: Node, Format: Format7, maintain: index},
	Trim:      {Maker: Node, Format: Format7, maintain: Upkeep.Trim},
	Prune:     {Maker: Node, Format: Format8, maintain: prune},
	Upgrade:   {Maker: Node, Format: Format3},                          // its format is all that it does
	Command:   {Maker: Node, Format: Format4, Space: MQTTStateDecides}, // see Txn.ApplyMQTTState
	Decisions: {Maker: Node, Format: Format5},                          // likewise
}

// TraitsOf returns the entry of a kind, which must not be changed. That of an unknown kind is zero.
func TraitsOf(k Kind) *Traits { return &kinds[k] }

// Known reports whether the table has a kind.
func Known(k Kind) bool { return kinds[k].Maker != 0 }

// IsDurable reports whether an op of a kind may store something on behalf of a user or an operator. The other kinds are
// the store's own maintenance, or store nothing that could be lost.
func IsDurable(k Kind) bool {
	return k == Command || kinds[k].Maker != Node && k != Check && k != FenceState
}

// KindOfFrame returns the kind of op that a client's frame asks for. Send has a path of its own.
func KindOfFrame(t wire.Type) (kind Kind, isOp bool) {
	kind, isOp = kindsByFrame[t]
	return kind, isOp
}

var kindsByFrame = func() map[wire.Type]Kind {
	byFrame := map[wire.Type]Kind{}
	for kind := range kinds {
		if frame := kinds[kind].Frame; frame != 0 {
			byFrame[frame] = Kind(kind)
		}
	}
	return byFrame
}()
