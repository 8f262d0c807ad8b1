package model

import (
	"slices"
	"testing"
	"time"
)

// These are the worlds of the rules. Each is as small as its rule allows, so that the violation is
// found quickly.
var (
	sameNode      = config{place: [3]uint8{nodeA, nodeB, nodeA}, only: setOf(1) | setOf(3), leader: nodeC, budget: budget{disconnects: 1}}
	twoNodes      = config{place: [3]uint8{nodeA, nodeC, nodeB}, only: setOf(1) | setOf(3), leader: nodeC}
	allThree      = config{place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC}
	asked         = config{place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC, budget: budget{kicks: 1, reasks: 1}}
	expiringOwner = config{place: [3]uint8{nodeA, nodeC, nodeB}, registered: true, only: setOf(1) | setOf(3), leader: nodeC, budget: budget{expiries: 1}}

	moving   = config{place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, only: setOf(1) | setOf(2), leader: nodeC}
	vacating = config{place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC, slow: true, budget: budget{disconnects: 1}, begin: twiceHeld}

	revokedLate = config{
		place: [3]uint8{nodeA, nodeB, nodeA}, registered: true, leader: nodeC,
		begin: append(slices.Clip(twiceHeld), thenHeldAgain...),
	}
	allAtA  = config{leader: nodeC}
	justOne = config{only: setOf(1), leader: nodeC}

	restarting = withBudget(justOne, budget{crashes: 1, notices: 1})

	oneLease = config{
		leader: nodeC, only: nobody, timed: true, raft: true, renews: 1 << nodeA, length: 1, budget: budget{renewals: 1},
	}
)

// withElections lets B become the leader by A's vote, and C after it.
func withElections(c config, n uint8) config {
	c.budget.elections = n
	c.elect = [][2]uint8{{nodeB, nodeA}, {nodeC, nodeA}, {nodeC, nodeB}}
	return c
}

func apart(c config, x, y uint8) config { c.cut = 1<<x | 1<<y; return c }

func withRenewals(c config, n uint8) config {
	c.budget.renewals, c.budget.losses = n, n-1
	return c
}

func overlapping(c config) config {
	c.overlap, c.budget.renewals = true, 2
	return c
}

func withEnd(c config) config { c.budget.ends = 1; return c }

func withCrash(c config) config { c.budget.crashes = 1; return c }

func drift(c config, margin, spread uint8) config {
	c.length, c.margin, c.spread = margin+1, margin, spread
	return c
}

// twiceHeld: session 2 at B learns that session 1 at A holds the id. Session 3 at A has already
// replaced session 1.
var twiceHeld = []action{
	{actLogin, 2, nodeB, 0},
	{actLogin, 3, nodeA, 0},
	{actTake, nodeA, 0, 0},
	{actTake, nodeB, 0, 0},
	{actPropose, nodeB, nodeC, 0},
	{actPropose, nodeA, nodeC, 0},
	{actAnswer, nodeA, 0, 0},
	{actTell, nodeA, 0, 0},
	{actJoin, 1, nodeA, 0},
	{actClosed, 1, nodeA, 0},
	{actTell, nodeA, 0, 0},
	{actAnswer, nodeB, 0, 0},
	{actTell, nodeB, 0, 0},
	{actTell, nodeB, 0, 0},
}

// thenHeldAgain: the Revoke of session 1 is answered while a copy is still in flight. Then session
// 2 learns of session 3.
var thenHeldAgain = []action{
	{actRevokeLater, 2, nodeA, 1},
	{actRevokeDone, 2, nodeA, 1},
	{actFenced, 2, nodeA, 1},
	{actTake, nodeB, 0, 0},
	{actPropose, nodeB, nodeC, 0},
	{actAnswer, nodeB, 0, 0},
	{actTell, nodeB, 0, 0},
	{actTell, nodeB, 0, 0},
}

func withBudget(c config, b budget) config { c.budget = b; return c }

func loggingIn(c config) config { c.registered = false; return c }

func alwaysOwned(c config) config { c.moves = true; return c }

func withGuests(c config) config { c.guests = true; return c }

func rejecting(c config) config { c.reject = true; return c }

func withLongerLease(c config) config { c.longer = 2; return c }

// TestRules removes the rules one by one. Each time the model must find a violation. If it finds
// none, the rule is not needed, or the world does not test it.
func TestRules(t *testing.T) {
	for _, c := range []struct {
		name    string
		without rule
		world   config
	}{
		{"a Revoke records which epochs are refused", ruleRecordRefusal, twoNodes},
		{"a refusal is kept until the batch in flight is answered", ruleKeepRefusal, twoNodes},
		{"a batch counts as answered when all its sessions have their answers", ruleBatchTold, twoNodes},
		{"answers are handed out in op order, or the lower epoch closes", ruleAnswersInOrder, sameNode},
		{"a session that learns its epoch closes those with a lower one", ruleClosesLower, sameNode},
		{"so does a session that ended before it learnt its epoch", ruleEndedClosesLower, sameNode},
		{"a takeover waits for all sessions that are still closing", ruleWaitForClosing, asked},
		{"lower sessions are fenced before the new one opens", ruleFenceBeforeOpen, sameNode},
		{"a Revoke is answered once its session is fenced", ruleFenceBeforeAnswer, twoNodes},
		{"a session that closes when its epoch becomes known is unregistered", ruleUnregisterUnwanted, sameNode},
		{"a session that a Revoke closed is unregistered even if no login waits", ruleUnregisterRevoked, asked},
		{"Unregister is proposed after delivery stopped", ruleUnregisterAfterFence, sameNode},
		{"Unregister compares the epoch", ruleUnregisterComparesEpoch, sameNode},
		{"fenced is compared for equality", ruleFencedIsEqual, allThree},
		{"all sessions are closed before boot is raised", ruleCloseBeforeBoot, expiringOwner},
		{"NodeExpire names the incarnation", ruleExpireNamesIncarnation, apart(withCrash(oneLease), nodeB, nodeC)},

		{"a row that was given up stays for the next owner", ruleLeaveRow, alwaysOwned(moving)},
		{"so does a row whose epoch is learnt after the Revoke", ruleLeaveRowUnlearnt, alwaysOwned(loggingIn(moving))},
		{"a row that no login takes over is removed in the end", ruleVacate, withBudget(moving, budget{disconnects: 1})},
		{"but not before its session is fenced", ruleVacateAfterFence, moving},
		{"a vacancy is kept if a higher epoch was given up meanwhile", ruleVacateKeepsHigher, vacating},
		{"a late Revoke of a lower epoch takes nothing back", ruleVacateRaises, withBudget(revokedLate, budget{disconnects: 1, lateRevokes: 1})},
		{"a node that stops reports this once its sessions are closed", ruleDownAfterSessions, withBudget(moving, budget{stops: 1})},
		{"NodeDown names the incarnation", ruleDownNamesIncarnation, withBudget(justOne, budget{stops: 1, lates: 1})},
		{"a node that leaves closes the sessions that logged in meanwhile", ruleLeaveCloses, withBudget(loggingIn(moving), budget{leaves: 1})},
		{"others remove a node only when it is down", ruleRemoveOnlyDown, withBudget(moving, budget{removes: 1})},
		{"an older attempt of a client does not replace a later one", ruleAttempts, loggingIn(moving)},
		{"a second login is rejected if the settings say so", ruleReject, rejecting(allThree)},
		{"a recovery begins a generation of epochs", ruleGeneration, withBudget(allAtA, budget{recovers: 1})},

		{"a notice names the boot", ruleNoticeNamesBoot, restarting},
		{"a process on a copied folder proves nothing", ruleNoticeNeedsLock, restarting},
		{"a notice ends no incarnation that has left guests", ruleNoticeAfterGuests, withGuests(restarting)},
		{"all nodes drop the former process before its incarnation ends", ruleDropBeforeEnd, restarting},
		{"a process under another lock waits for the lease", ruleUpNeedsLock, withBudget(moving, budget{clones: 1})},
		{"so does a process at another address", ruleUpNeedsAddress, withBudget(moving, budget{clones: 1})},
		{"a process answers a Revoke only for its own or an earlier incarnation", ruleRevokeNeedsIncarnation, withBudget(moving, budget{clones: 1})},
		{"a node that fails reports this once its sessions are fenced", ruleResignAfterFence, withBudget(moving, budget{stops: 1, notices: 1})},

		{"a holder counts no longer than the leader that granted", ruleLeaderLength, withLongerLease(oneLease)},
		{"margins", ruleMargin, drift(oneLease, 1, 1)},
		{"the holder's margin", ruleHolderMargin, drift(oneLease, 2, 2)},
		{"the leader's margin", ruleGrantorMargin, drift(oneLease, 2, 2)},
		{"a lease counts from the time its renewal was sent", ruleFromSendTime, oneLease},
		{"a late answer counts from the sending of its own renewal", ruleOwnSendTime, overlapping(oneLease)},
		{"the leader keeps the latest receipt", ruleLatestReceipt, overlapping(oneLease)},
		{"an incarnation waits for all its renewals", ruleAwaitRenewals, withEnd(oneLease)},
		{"a grant needs ConfirmTerm", ruleConfirm, withElections(oneLease, 1)},
		{"a renewal joins the next round only", ruleNextRound, withRenewals(withElections(oneLease, 1), 2)},
		{"a new leader serves once its barrier was applied", ruleBarrier, withElections(oneLease, 1)},
		{"a new leader treats every node as renewed", ruleBarrierRenews, withElections(oneLease, 1)},
		{"timers are of one term", ruleTimersOfTerm, apart(withElections(oneLease, 2), nodeA, nodeC)},
		{"an incarnation is marked as expiring before that is proposed", ruleMarkExpiring, oneLease},
		{"NodeExpire is refused in another term", ruleExpireNamesTerm, apart(withElections(oneLease, 2), nodeB, nodeC)},
		{"the lease is dropped with the incarnation", ruleDropLease, withEnd(oneLease)},
		{"and again once its renewals have ended", ruleDropLeaseLast, withEnd(oneLease)},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := c.world
			cfg.limit = 2_000_000
			began := time.Now()
			f := explore(cfg, c.without)
			t.Logf("%d states, depth %d, complete %v, %v", f.states, f.depth, f.complete, time.Since(began).Round(time.Millisecond))
			if f.violation == "" {
				t.Fatal("not noticed")
			}
			t.Logf("%d steps to: %s%s", len(f.trace), f.violation, f.story())
		})
	}
}
