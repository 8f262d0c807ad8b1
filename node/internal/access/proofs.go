package access

import (
	"strings"

	"imroute/mesh/wire"
)

// maxProofs bounds the members that a node remembers. Each takes about 150 bytes.
const maxProofs = 100_000

// proofs remembers who the store has named as a member, until a fence revokes that. A proof exists
// from before the question, so a fence also revokes an answer that is still on its way. The zero
// value is ready, and its owner locks it.
type proofs struct {
	of    map[wire.Topic]map[string]*proof
	count int
}

type proof struct {
	member bool
	asking int // questions in progress
}

func (ps *proofs) has(s Membership) bool {
	p := ps.of[s.Group][s.User]
	return p != nil && p.member
}

// begin records that the store is being asked. end must follow.
func (ps *proofs) begin(s Membership) *proof {
	p := ps.of[s.Group][s.User]
	if p == nil {
		if ps.of == nil || ps.count >= maxProofs { // sessions that have entered need no proof
			*ps = proofs{of: map[wire.Topic]map[string]*proof{}}
		}
		if ps.of[s.Group] == nil {
			s.Group.Name = strings.Clone(s.Group.Name) // it may be part of a frame's buffer
			ps.of[s.Group] = map[string]*proof{}
		}
		p = &proof{}
		ps.of[s.Group][s.User] = p
		ps.count++
	}
	p.asking++
	return p
}

// end records the answer. It has no effect if p was revoked.
func (ps *proofs) end(s Membership, p *proof, member bool) {
	p.member = p.member || member
	p.asking--
	if !p.member && p.asking == 0 && ps.of[s.Group][s.User] == p {
		ps.remove(s)
	}
}

func (ps *proofs) remove(s Membership) {
	users := ps.of[s.Group]
	if users[s.User] == nil {
		return
	}
	delete(users, s.User)
	ps.count--
	if len(users) == 0 {
		delete(ps.of, s.Group)
	}
}

// revoke forgets the proofs in a scope.
func (ps *proofs) revoke(scope Scope) {
	switch {
	case scope.User != "":
		ps.remove(Membership{scope.topic(), scope.User})
	case scope.Group != "":
		ps.removeGroup(scope.topic())
	default:
		for group := range ps.of {
			if scope.Covers(group) {
				ps.removeGroup(group)
			}
		}
	}
}

func (ps *proofs) removeGroup(group wire.Topic) {
	ps.count -= len(ps.of[group])
	delete(ps.of, group)
}
