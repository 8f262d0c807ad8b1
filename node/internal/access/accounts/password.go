package accounts

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"sync/atomic"
	"time"

	"imroute/mesh/wire"
	"imroute/node/internal/transport/overload"
	"imroute/node/passwd"
)

// user is a line of the password file. It outlasts a reload that leaves the line as it is.
type user struct {
	hash    passwd.Hash
	revoked atomic.Bool

	// turn lets one login of the user at a time wait for a processor. So a fleet with a wrong
	// password delays other users by one hash only.
	turn chan struct{}
	// failed says that the last password that was hashed was wrong. It is guarded by turn.
	failed bool
	// accepted is a fast digest of the right password, once a client has sent it.
	accepted atomic.Pointer[[]byte]
}

func newUser(hash passwd.Hash) *user { return &user{hash: hash, turn: make(chan struct{}, 1)} }

// digestKey never leaves the process.
var digestKey = []byte(rand.Text())

func digest(password string) []byte {
	mac := hmac.New(sha256.New, digestKey)
	mac.Write([]byte(password))
	return mac.Sum(nil)
}

func (u *user) hasAccepted(sum []byte) bool {
	accepted := u.accepted.Load()
	return accepted != nil && hmac.Equal(*accepted, sum)
}

// hashWait is shorter than most clients wait for a CONNACK, so that no hash is computed for one that has gone.
const hashWait = 5 * time.Second

var errBusy = wire.Errorf(wire.Busy, "too many passwords wait to be checked at this node: try again")

// check returns why a password is not accepted, or nil. It hashes only while it has a place in slots.
func (u *user) check(ctx context.Context, password string, slots chan struct{}) *wire.Error {
	sum := digest(password)
	if u.hasAccepted(sum) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, hashWait)
	defer cancel()
	if !take(ctx, u.turn) {
		return errBusy
	}
	defer func() { <-u.turn }()
	if u.hasAccepted(sum) { // from the login before this one
		return nil
	}
	if !take(ctx, slots) {
		return errBusy
	}
	defer func() { <-slots }()
	compare := func() { u.failed = !u.hash.Matches(password) }
	if u.failed { // a fleet with a wrong password never stops, and must not hold the gate
		compare()
	} else if !overload.Compute(ctx, compare) {
		return errBusy
	}
	if u.failed {
		return errWrong
	}
	u.accepted.Store(&sum)
	return nil
}

func take(ctx context.Context, places chan<- struct{}) bool {
	select {
	case places <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}
