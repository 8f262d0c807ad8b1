package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"imroute/node/internal/base/clock"
	"imroute/raftfsm"
)

// A node that is told to stop may leave first. It only says so in the table: the leader takes its vote when that is
// safe, and the node removes itself once it has no duties. Unlike an operator's leave, none of this outlasts the
// incarnation. So whenever the attempt ends early, the node has simply stopped, and is a member at its next start.

// removalTime is for the removal, and again for the clean-up, because moving the clients may have taken all of StepDown's time.
const removalTime = 3 * time.Second

// BeginLeaving begins to give up the duties of a node that is about to call StepDown with the same context. finish
// follows that call. It waits for as long as StepDown may, and then removes the node from the cluster, or logs and returns why not.
func (m *Member) BeginLeaving(ctx context.Context) (finish func() error) {
	m.ending.Store(true)
	relieved := make(chan error, 1)
	go func() { // finish waits for it
		ctx, cancel := context.WithTimeout(ctx, m.stepDownTime(ctx))
		defer cancel()
		relieved <- m.giveUpDuties(ctx)
	}()
	return func() error {
		err := <-relieved
		if err == nil && !m.out.Load() {
			err = m.leaveAtStop(ctx)
		}
		if m.out.Load() {
			err = nil
		}
		if err != nil {
			m.log.Warn("this node stops without leaving the cluster, and is still a member at its next start", "reason", err,
				"hint", "if its machine is gone, `imctl node remove` takes it out, and so does --remove-after once three other voters are healthy")
		}
		m.awaitCleanUp(ctx) // the caller closes the node next, which must end as one that has left
		return err
	}
}

// giveUpDuties returns nil once the node may remove itself.
func (m *Member) giveUpDuties(ctx context.Context) error {
	for try := 0; !m.out.Load(); try++ {
		if why := m.keepsVote(ctx); why != "" && ctx.Err() == nil {
			return errors.New(why)
		}
		if row, _ := m.Table.Node(m.self.ID); !row.Stopping {
			m.announceStop(ctx, row)
		} else if !m.hasDuties(ctx) {
			return nil
		}
		if !clock.Sleep(ctx, dutyPauses.Pause(try)) {
			return errors.New("the time to stop was over before other nodes had taken over its vote and its replica of the store")
		}
	}
	return nil
}

// announceStop makes one attempt. The table shows whether it worked.
func (m *Member) announceStop(ctx context.Context, row raftfsm.Node) {
	ctx, cancel := context.WithTimeout(ctx, removalTime)
	defer cancel()
	if err := m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindNodeStop, Node: row.ID, Incarnation: row.Incarnation}); err != nil {
		m.log.Debug("cannot announce the stop yet", "err", err)
	}
}

// leaveAtStop removes the node. If an operator has asked it to leave, that stays final.
func (m *Member) leaveAtStop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, removalTime)
	defer cancel()
	row, _ := m.Table.Node(m.self.ID)
	automatic := !m.leave.asked.Load() && row.Role != raftfsm.RoleRemoved
	removal := &raftfsm.Command{Kind: raftfsm.KindNodeRemove, Node: m.self.ID, By: m.self.ID, Automatic: automatic, Incarnation: row.Incarnation}
	if err := m.removeSelf(ctx, removal); err != nil {
		return fmt.Errorf("its removal was not confirmed: %w", err)
	}
	m.endMembership(removalOf(automatic))
	return nil
}
