package mqttstate

import (
	"testing"

	"imroute/mesh/wire"
)

// TestLimitOfAUsersSubscriptions counts without rows, because a million would take a minute.
func TestLimitOfAUsersSubscriptions(t *testing.T) {
	s := &session{ID: "greedy/1"}
	b := &batch{State: New(), decisions: &decisions{}}
	b.countUser(s.client(), 1, MaxUserSubscriptions-1)
	if !b.mayAddSubscription(s, "a", true) {
		t.Error("the last subscription is refused")
	}
	b.countUser(wire.ClientID{ID: "greedy/2"}, 1, 1)
	if !b.mayAddSubscription(s, "a", false) || b.mayAddSubscription(s, "a", true) || b.reached != UserSubscriptionsLimit {
		t.Errorf("only a new subscription must be refused: %v", b.reached)
	}
}
