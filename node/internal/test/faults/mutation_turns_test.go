package faults

// turnMutations are the rules by which a turn of package durable has one outcome.
func turnMutations() []mutation {
	shop := [2]string{"./node/internal/test/faults", "TestShopUnderFaults"}
	commits := [2]string{"./node/internal/test/faults", "TestCommitsUnderFaults"}
	const why = "the rule is in the program, and the troubles only change imctl"
	return []mutation{
		{name: "sends-after-commit", rule: "a turn's messages are stored with its state", standIn: shop, why: why},
		{name: "decline-forgotten", rule: "a call that was declined stays declined for its key", standIn: shop, why: why},
		{name: "reply-before-write", rule: "a reply waits for its shared write", standIn: commits, why: why},
	}
}
