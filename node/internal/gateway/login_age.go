package gateway

import (
	"math"
	"time"

	"imroute/mesh/wire"
)

// A user can log in at a holder that has no connection, give up, and log in elsewhere. The holder's login then
// arrives last, although it is the older one. So it names its age, and the newer of the two logins keeps the id.
// Ages are durations, which need no common clock, and only ever refuse a takeover.
//
// A login can also be delayed on its way, by the network or by a pause of this node. If the holder names the time on
// its own clock, in its pings and in the login, then the node adds that delay.

// lateLogin is the age from which a login gives way if its time on the way is unknown. Below it, that time could decide.
const lateLogin = 250 * time.Millisecond

// statedAge is what a slot's login has said about its user's login.
type statedAge struct {
	age   time.Duration // when the login arrived; 0: it has said nothing
	exact bool          // age includes the time on the way
}

// ageOf takes a login for older than any other if it names no age and asks only for a free id. It would have been
// refused if a delayed login had come in time.
func (c *carrier) ageOf(login *wire.Frame) statedAge {
	age := time.Duration(login.AgeMS) * time.Millisecond
	switch {
	case age == 0 && login.IfFree != 0:
		return statedAge{age: math.MaxUint32 * time.Millisecond}
	case age == 0 || login.Sent == 0:
		return statedAge{age: age}
	}
	return statedAge{age: age + c.transit.delayOf(login.Sent, c.own.g.now()), exact: true}
}

// LoginAge returns how long ago the session's user logged in, which for a slot may have been at its holder. With
// late, the session must not replace a newer login.
func (l *loginState) LoginAge() (age time.Duration, late bool) {
	s := l.s
	stated := s.role.loginAge
	age = s.g.now() - s.since + stated.age
	return age, stated.exact || stated.age != 0 && age >= lateLogin
}

const (
	// clockDrift is how much two clocks may differ in speed: by one part in so many.
	clockDrift = 1000
	// fastestLasts limits the harm of a holder's clock that has stood still, as in a suspended machine.
	fastestLasts = 30 * time.Second
)

// transit finds out how much longer a frame has been on its way than the fastest recent one. It compares the time
// between their sending, on the holder's clock, with the time between their arrivals, on this node's.
type transit struct {
	sent    uint64 // of the fastest frame, in milliseconds; 0: none has come
	arrived time.Duration
}

// delayOf notes a frame, and returns its delay. Apart from the rounding of sent, that is never more than the true one.
func (t *transit) delayOf(sent uint64, now time.Duration) time.Duration {
	apartMS := int64(sent - t.sent) // negative if two threads of the holder have written in the other order
	if t.sent != 0 && -fastestLasts.Milliseconds() < apartMS && apartMS < fastestLasts.Milliseconds() {
		apart := time.Duration(apartMS) * time.Millisecond
		if delay := now - t.arrived - apart - apart.Abs()/clockDrift; delay > 0 {
			return delay
		}
	}
	t.sent, t.arrived = sent, now
	return 0
}
