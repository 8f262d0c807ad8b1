package topic

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
	"imroute/raftfsm"
)

// run returns Joins whose cluster agrees at once, and whose rounds end with the values of rounds.
func run(t *testing.T, publishers bool) (j *Joins, rounds chan error) {
	c, table := &agreeable{rounds: make(chan error)}, nodesTable{{ID: 1}}
	if publishers {
		table[0].Addrs.MQTT = "127.0.0.1:1883"
	}
	j = NewJoins(JoinsConfig{Incarnation: c, Table: table, Quorum: askFunc(nil), Cluster: c})
	go j.Run(t.Context())
	return j, c.rounds
}

type agreeable struct {
	index  uint64
	rounds chan error
}

func (c *agreeable) Agreed() uint64 { return c.index }

func (c *agreeable) Propose(_ raftfsm.Op, answered func(raftfsm.OpResult, error)) {
	c.index++
	answered(raftfsm.OpResult{Code: raftfsm.OpOK}, nil)
}

func (c *agreeable) Everywhere(ctx context.Context, _ uint64) error {
	select {
	case err := <-c.rounds:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func join(j *Joins, kind wire.TopicKind) chan struct{} {
	answered := make(chan struct{}, 1)
	op := raftfsm.Op{Kind: raftfsm.Join, Topic: wire.Topic{Kind: kind}}
	j.Propose(op, func(raftfsm.OpResult, error) { answered <- struct{}{} })
	synctest.Wait()
	return answered
}

func await(j *Joins) chan *wire.Error {
	done := make(chan *wire.Error, 1)
	j.Await(func(why *wire.Error) { done <- why })
	synctest.Wait()
	return done
}

func TestAwaitNeedsARoundAfterTheJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, rounds := run(t, false)
		join(j, wire.TopicFilter)
		first := await(j)
		join(j, wire.TopicFilter)
		second := await(j)
		rounds <- nil
		synctest.Wait()
		if <-first != nil || len(second) > 0 {
			t.Fatal("a round covers exactly the joins before it")
		}
		rounds <- errors.New("no answer")
		if why := <-second; why == nil || why.Code != wire.Unavailable {
			t.Fatal(why)
		}
		again := await(j)
		if len(again) > 0 {
			t.Fatal("a failed round has counted")
		}
		rounds <- nil
		if <-again != nil || <-await(j) != nil {
			t.Fatal("all nodes know everything, so no round is needed")
		}
	})
}

func TestGroupsWaitOnlyAMomentAndOnlyForPublishers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		quiet, _ := run(t, false)
		if len(join(quiet, wire.TopicGroup)) == 0 {
			t.Error("a cluster without publishers waits")
		}
		j, rounds := run(t, true)
		answered := join(j, wire.TopicGroup)
		if len(answered) > 0 {
			t.Fatal("answered before the round")
		}
		start := time.Now()
		rounds <- nil
		<-answered
		<-join(j, wire.TopicGroup) // a node does not answer
		if took := time.Since(start); took != groupTimeout {
			t.Errorf("took %v of virtual time", took)
		}
	})
}
