package faults

// membershipMutations are the rules by which a cluster runs its membership itself.
func membershipMutations() []mutation {
	const planner, table, nodes = "./node/internal/routing/leader", "./raftfsm", "./node/internal/test/e2e/membertest"
	rule := func(name, rule, pkg, test string) mutation {
		return mutation{name: name, rule: rule, standIn: [2]string{pkg, test}, why: "the troubles keep their three members"}
	}
	return []mutation{
		rule("zones-ignored", "votes move out of the fullest zone", planner, "TestPlansInOrder"),
		rule("move-while-unsound", "a vote moves only while all voters are sound", planner, "TestPlansInOrder"),
		rule("zone-returns-at-once", "a returning node must stay before a vote moves to it", planner, "TestPlansInOrder"),
		rule("surplus-voters-stay", "voters beyond the target lose their votes", planner, "TestPlansInOrder"),
		rule("below-three-voters", "nothing automatic goes below three sound voters", planner, "TestPlansInOrder"),
		rule("stopping-promoted", "a stopping node gets no vote", planner, "TestPlansInOrder"),
		rule("down-voter-outwaits-stop", "a voter that is down loses its vote before one that stops", planner, "TestPlansInOrder"),
		rule("removed-early", "a node is removed only after its time", planner, "TestPlansInOrder"),
		rule("removed-while-needed", "a node is removed only if it can be spared", planner, "TestPlansAskBeforeTheyTake"),
		rule("stop-outlasts-restart", "a stop leaves nothing behind for the next start", table, "TestStoppingEndsWithTheIncarnation"),
		rule("operators-removal-undone", "an operator's removal is final", table, "TestOnlyAnOperatorsRemovalIsFinal"),
		rule("removals-pile-up", "the table forgets automatic removals", table, "TestOnlyAnOperatorsRemovalIsFinal"),
		rule("voter-removes-itself", "a stopping node is removed only without a vote", nodes, "TestVoterCannotRemoveItselfAtItsStop"),
		rule("state-deleted-unasked", "a former member keeps its state until the cluster answers", nodes, "TestReturnWaitsForAValidToken"),
		rule("inquiry-any-lineage", "only a node's own lineage proves its removal", nodes, "TestInquiryNeedsTokenAndLineage"),
		rule("successors-unknown", "a node that knows nobody accepts the successors", nodes, "TestNodeThatKnowsNobodyReturns"),
		rule("recovery-unchecked", "a recovery is refused while the cluster works", nodes, "TestRecoverRefusesWhileTheClusterWorks"),
		rule("needless-recovery-wins", "a recovery from an outdated state concerns only its node", nodes, "TestNeedlessRecoveryConcernsOnlyItsNode"),
		rule("rebalance-at-once", "a rebalance waits until the nodes have stopped changing", nodes, "TestNewNodesGetTheirShare"),
	}
}
