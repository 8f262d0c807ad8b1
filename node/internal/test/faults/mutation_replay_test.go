package faults

// replayMutations are the rules by which a client misses no message to many between two sessions.
func replayMutations() []mutation {
	const router, nodes = "./node/internal/routing", "./node/internal/test/e2e/replaytest"
	rule := func(name, rule, pkg, test string) mutation {
		return mutation{name: name, rule: rule, standIn: [2]string{pkg, test}, why: "one step of a return would have to stall while a message is sent"}
	}
	because := func(why string, m mutation) mutation {
		m.why = why
		return m
	}
	const alone, lost = "a room's only member would have to be away", "a message would have to fail at only one node"
	return []mutation{
		rule("unwritten-not-listed", "a session that moves adds its unwritten messages to its list", nodes, "TestMoveReplaysUnwrittenMessages"),
		rule("fence-unannounced", "a session is fenced only after its list is announced", nodes, "TestRouteStaysUntilTheListIsAnnounced"),
		rule("fetch-before-joins", "a list is fetched after all nodes know the new joins", nodes, "TestFetchWaitsUntilAllNodesKnowTheJoins"),
		rule("fetch-before-flush", "a list is fetched after all lanes to its node are flushed", nodes, "TestFetchWaitsForTheLanesToTheFormerNode"),
		rule("flush-skips-sends", "a flush waits for the sends that have chosen their targets", router, "TestFlushWaitsForSendsThatHaveChosenTheirTargets"),
		rule("fetch-before-fanout", "a node finishes its fan-out before it answers with a list", nodes, "TestFetchWaitsForTheFanoutOfTheFormerNode"),
		rule("hold-unsorted", "the end of a hold restores each sender's order", nodes, "TestHoldRestoresTheOrderOfOvertakenMessages"),
		rule("node-end-is-no-gap", "the end of any node during a return is a gap", nodes, "TestStopDuringAReturnIsAGap"),
		because(alone, rule("list-not-counted", "a list that may still be fetched counts as missed", nodes, "TestListCountsAfterAFailedReturn")),
		because(alone, rule("fetched-list-outlasts-node", "a fetched list ends with the next session's node", nodes, "TestFetchedListEndsWithTheNextNode")),
		because(alone, rule("bye-keeps-former-list", "a client that closes leaves no list", nodes, "TestClientThatClosesLeavesNoList")),
		because("no fault cuts a client off before its node's stop",
			rule("stop-leaves-list", "a node that stops waits for a client that was cut off", nodes, "TestStopWaitsForAClientThatWasCutOff")),
		because("no program of a workload joins a group",
			rule("takeover-without-list", "the taker of a program's id gets its groups' messages", nodes, "TestTakerOfAProgramsIDGetsItsGroups")),
		because("no workload sends direct messages to a room's visitor",
			rule("sync-overtakes-replay", "sync queues the replay's stored messages in their places", nodes, "TestSyncAndReplayLeaveNoHole")),
		because("no workload edits a message that a visitor has",
			rule("return-forgets-heard", "a visitor gets the edits of what its former session got", nodes, "TestVisitorGetsLaterEditsOfWhatItHad")),
		because(lost, rule("loss-unreported", "a message that fails between two nodes is a gap", nodes, "TestMessageThatTimesOutBetweenNodesIsAGap")),
		because(lost, rule("drop-unreported", "a message that a fan-out drops is a gap", nodes, "TestMessageThatANodeDropsIsAGap")),
		because("no sender without ack moves",
			rule("overtaken-unreported", "an overtaken message without ack is a gap", nodes, "TestOvertakenMessageWithoutAckIsAGap")),
	}
}
