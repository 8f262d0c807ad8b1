package raftgroup

import "errors"

// Errors of the Store's methods. Compare them with errors.Is.
var (
	// ErrNotLeader: nothing happened. This member does not lead, or is handing leadership over. Ask
	// the leader.
	ErrNotLeader = errors.New("not the leader")
	// ErrUnknown: the command may still take effect. Leadership was lost, the context ended, or the
	// store was closed after Raft had taken the command.
	ErrUnknown = errors.New("outcome unknown: the command may still take effect")
	// ErrOverloaded: nothing happened. Raft did not take the command in time. Try again later.
	ErrOverloaded = errors.New("overloaded: nothing was proposed")
	// ErrClosed: nothing happened. The Store is closed.
	ErrClosed = errors.New("store is closed")
	// ErrHasState: the folder already belongs to a cluster, so this node cannot bootstrap one.
	ErrHasState = errors.New("this node already belongs to a cluster")
	// ErrNotMember: the node is not in the Raft configuration.
	ErrNotMember = errors.New("not a member")
	// ErrLastVoter: the change would leave the cluster without a voter.
	ErrLastVoter = errors.New("the last voter can be neither demoted nor removed")
	// ErrNoTarget: no other voter can take over leadership, or not the one that was named.
	ErrNoTarget = errors.New("the voter that should take over leadership cannot be reached, or there is none")
	// ErrDamaged: a file is missing or is not what was written.
	ErrDamaged = errors.New("damaged")
)

// Advice tells an operator what to do about damage. It ends the errors that stop a member. A member
// cannot know whether the others are sound, so the advice covers each case.
const Advice = "keep a copy of the data folder, which may hold the last replica of the data. " +
	"If the other nodes work without this one, remove it, empty its data folder and let it join again as a new member. " +
	"If too few are undamaged, run `imctl raft recover` on those. " +
	"If none is, use `imctl cluster restore` in a new cluster, or see 'Damaged disks' in the manual"
