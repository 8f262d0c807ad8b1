package leader

import (
	"slices"

	"imroute/node/internal/routing/topic"
	"imroute/raftfsm"
)

// nudge follows the commit of a command. Followers learn of a commit only with the next entry, or up to
// 100 ms later. So the leader adds an empty entry if a subscription waits until they all have the command.
func (l *Leader) nudge(committed *raftfsm.Command) {
	if slices.ContainsFunc(committed.Ops, topic.Awaited) && topic.HasPublishers(l.cfg.Table) {
		l.spreadCommit()
	}
}

// spreadCommit adds an empty entry.
func (l *Leader) spreadCommit() {
	if noop, err := raftfsm.Encode(&raftfsm.Command{Kind: raftfsm.KindNoop}); err == nil {
		l.cfg.Store.ProposeNext(noop, func(any, error) {}) // it only saves time
	}
}
