package seam

import (
	"errors"
	"testing"

	"imroute/mesh/wire"
)

// onlyAdvertises is a program's backend that has one of the later methods.
type onlyAdvertises struct{}

func (onlyAdvertises) Advertised(transport string) string { return transport + "://here" }

func TestForeignBackendKeepsWhatItHas(t *testing.T) {
	b := BackendOf[int](onlyAdvertises{})
	if got := b.Advertised("ws"); got != "ws://here" {
		t.Errorf("it advertises %q", got)
	}
	if grants, err := b.Permit(t.Context(), 0); grants != nil || err != nil {
		t.Errorf("a renewal gets %v, %v", grants, err)
	}
	if err := BlockerOf(nil).SetBlocked(t.Context(), wire.ClientID{ID: "ann"}, "bob", true); !errors.Is(err, errNoBlocking) {
		t.Errorf("a block gets %v", err)
	}
}

// onlyAbandons is a program's holder that has one of the later methods.
type onlyAbandons struct{}

func (onlyAbandons) Abandoned() bool { return true }

func TestForeignHolderKeepsWhatItHas(t *testing.T) {
	s := SessionOf(onlyAbandons{})
	if !s.Abandoned() || s.Forgetful() || s.Age() != NoAge || s.QueueShared(nil) == wire.None {
		t.Errorf("abandoned %v, forgetful %v, age %v, queues %v", s.Abandoned(), s.Forgetful(), s.Age(), s.QueueShared(nil))
	}
	if SessionOf(nil).InBackground() {
		t.Error("nobody is in the background")
	}
}

// TestCompleteSessionIsNotWrapped: the router adapts each recipient of a stored message.
func TestCompleteSessionIsNotWrapped(t *testing.T) {
	complete := &plainSession{}
	if got := SessionOf(complete); got != Session(complete) {
		t.Errorf("got a %T", got)
	}
}
