package hooks

import (
	"time"

	"imroute/node/internal/hooks/sender"
)

// State describes one back end as this node sees it.
type State struct {
	Kind     string        // events, login, friends, message or join
	Failing  bool          // the last request failed
	Took     time.Duration // of the last request; 0: there was none lately
	Failures uint64        // requests without a usable answer

	Events sender.Stats // of the kind events
}

// States describes the back ends for events, logins and friends that this node has.
func (b *Backends) States() (all []State) {
	if b.events != nil {
		st := b.Events()
		all = append(all, State{Kind: "events", Failing: st.Failing, Took: b.events.Took(), Failures: st.Failures, Events: st})
	}
	if b.login != nil {
		all = append(all, State{Kind: "login", Failing: b.loginFails.Load(), Took: b.login.Took(), Failures: b.LoginFailures()})
	}
	if b.friends != nil {
		s := State{Kind: "friends"}
		s.Took, s.Failing, s.Failures = b.friends.State()
		all = append(all, s)
	}
	return all
}
