package model

// rule is a rule of the protocol that the model can remove.
type rule uint8

const (
	allRules rule = iota

	// of takeovers
	ruleRecordRefusal
	ruleKeepRefusal
	ruleBatchTold
	ruleAnswersInOrder
	ruleClosesLower
	ruleEndedClosesLower
	ruleWaitForClosing
	ruleFenceBeforeOpen
	ruleFenceBeforeAnswer
	ruleUnregisterUnwanted
	ruleUnregisterRevoked
	ruleUnregisterAfterFence
	ruleUnregisterComparesEpoch
	ruleFencedIsEqual
	ruleCloseBeforeBoot
	ruleExpireNamesIncarnation

	// of rows that are left to the next owner
	ruleLeaveRow
	ruleLeaveRowUnlearnt
	ruleVacate
	ruleVacateAfterFence
	ruleVacateKeepsHigher
	ruleVacateRaises

	// of nodes that stop or leave
	ruleDownAfterSessions
	ruleDownNamesIncarnation
	ruleLeaveCloses
	ruleRemoveOnlyDown

	// of processes that are proven to be gone
	ruleNoticeNamesBoot
	ruleNoticeNeedsLock
	ruleNoticeAfterGuests
	ruleResignAfterFence
	ruleDropBeforeEnd
	ruleUpNeedsLock
	ruleUpNeedsAddress
	ruleRevokeNeedsIncarnation

	// of the table, as the protocol needs them
	ruleAttempts
	ruleReject
	ruleGeneration

	// of leases and terms
	ruleHolderMargin
	ruleGrantorMargin
	ruleMargin
	ruleFromSendTime
	ruleOwnSendTime
	ruleLatestReceipt
	ruleAwaitRenewals
	ruleLeaderLength
	ruleConfirm
	ruleNextRound
	ruleBarrier
	ruleBarrierRenews
	ruleTimersOfTerm
	ruleMarkExpiring
	ruleExpireNamesTerm
	ruleDropLease
	ruleDropLeaseLast
)

// Names of the steps in a trace.
const (
	actLogin uint8 = iota + 1
	actDisconnect
	actJoin
	actClosed
	actRevoke
	actRevokeLater
	actReask
	actRevokeDone
	actFenced
	actKick
	actTake
	actAnswer
	actTell
	actPropose
	actCopy
	actLate
	actEnd
	actOver
	actRestart
	actUp
	actCrash
	actExpireNow
	actServe
	actTick
	actSend
	actRound
	actNote
	actDecide
	actReply
	actLose
	actMark
	actExpire
	actProposeUp
	actReplicate
	actElect
	actReceive
	actAsk
	actConfirm
	actGiveUp
	actDue
	actVacate
	actStop
	actDown
	actDownLate
	actGone
	actDrain
	actLeaveClose
	actLeave
	actRemove
	actRecover
	actAnnounce
	actResign
	actDrop
	actGuestsEnd
	actProven
	actCloneUp
	actCloneAnswers
)
