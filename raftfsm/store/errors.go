package store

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
	// ErrHasState: the folder already belongs to a cluster, so this node cannot found one.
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

// wipe tells a person what to do about damage.
const wipe = "remove this node from the cluster, empty its data folder and let it join again as a new member"
