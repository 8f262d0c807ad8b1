package leader

import (
	"cmp"
	"slices"

	"imroute/raftfsm"
)

func byID(a, b raftfsm.Node) int { return cmp.Compare(a.ID, b.ID) }

// sharingZone counts the voters in the zone of n. A node without a zone shares it with nobody.
func sharingZone(n raftfsm.Node, voters []raftfsm.Node) (count int) {
	for _, v := range voters {
		if v.ID == n.ID || n.Zone != "" && v.Zone == n.Zone {
			count++
		}
	}
	return count
}

func byVotersInZone(voters []raftfsm.Node) func(a, b raftfsm.Node) int {
	return func(a, b raftfsm.Node) int { return sharingZone(a, voters) - sharingZone(b, voters) }
}

// inEmptiestZone returns the first of the nodes whose zones have the fewest voters. nodes must not be empty.
func inEmptiestZone(nodes, voters []raftfsm.Node) raftfsm.Node {
	return slices.MinFunc(nodes, byVotersInZone(voters))
}

// inFullestZone returns the first of the nodes whose zones have the most voters. nodes must not be empty.
func inFullestZone(nodes, voters []raftfsm.Node) raftfsm.Node {
	return slices.MaxFunc(nodes, byVotersInZone(voters))
}

// fullestZone returns the most votes that the loss of one zone costs.
func fullestZone(voters []raftfsm.Node) int {
	return sharingZone(inFullestZone(voters, voters), voters)
}

// bestSpread adds nodes of the pool to the fixed voters until there are size, so that the fullest zone has
// as few as possible. It changes the pool.
func bestSpread(fixed, pool []raftfsm.Node, size int) []raftfsm.Node {
	voters := slices.Clone(fixed)
	for len(voters) < size {
		next := inEmptiestZone(pool, voters)
		voters = append(voters, next)
		pool = slices.DeleteFunc(pool, func(n raftfsm.Node) bool { return n.ID == next.ID })
	}
	return voters
}
