package routing

import (
	"slices"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/routing/topic"
	"imroute/raftfsm"
)

// toldSession records the codes that its client gets about a group.
type toldSession struct {
	Session
	codes []wire.Code
}

func (s *toldSession) Left(_ string, code wire.Code, _ string) { s.codes = append(s.codes, code) }

func TestNoJoinIsConfirmedAfterItsRemoval(t *testing.T) {
	var agree func(raftfsm.OpResult, error)
	l := &Incarnation{Topics: topic.New[*Member](func(_ raftfsm.Op, answered func(raftfsm.OpResult, error)) { agree = answered })}
	lobby, told := wire.Topic{Kind: wire.TopicGroup, Name: "lobby"}, &toldSession{}
	ann, bob := l.NewMember(&toldSession{}), l.NewMember(told)
	ann.Join(lobby, func(*wire.Error) { bob.Expel(lobby, &wire.Error{Code: wire.Forbidden}) })
	bob.Join(lobby, func(why *wire.Error) {
		if why == nil {
			t.Fatal("the join was confirmed")
		}
		told.codes = append(told.codes, why.Code)
	})
	agree(raftfsm.OpResult{Code: raftfsm.OpOK}, nil)
	if want := []wire.Code{wire.Forbidden, wire.Left}; !slices.Equal(told.codes, want) {
		t.Errorf("the client was told %v, want %v", told.codes, want)
	}
}
