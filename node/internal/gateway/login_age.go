package gateway

import (
	"math"
	"time"

	"imroute/mesh/wire"
)

// A user can log in at a holder that has no connection, give up, and log in elsewhere. The holder's login then
// arrives last, although it is the older one. So it names its age, and the newer of the two logins keeps the id.
// Ages are durations, which need no common clock, and only ever refuse a takeover.

// lateLogin is the age from which a login gives way. Below it, transit times could decide.
const lateLogin = 250 * time.Millisecond

// loginAgeOf takes a return that names no age for older than any other login.
func loginAgeOf(login *wire.Frame) time.Duration {
	if login.AgeMS == 0 && login.IfFree != 0 && login.Attempt > 1 {
		return math.MaxUint32 * time.Millisecond
	}
	return time.Duration(login.AgeMS) * time.Millisecond
}

// LoginAge returns how long ago the session's user logged in, which for a slot may have been at its holder. With
// late, the session must not replace a newer login.
func (l *loginState) LoginAge() (age time.Duration, late bool) {
	s := l.s
	age = s.g.now() - s.since
	if s.role.loginAge != 0 {
		age += s.role.loginAge
		return age, age >= lateLogin
	}
	return age, false
}
