package leader

import (
	"context"

	"imroute/node/admin"
	"imroute/raftfsm"
)

// endFormerKeys drops the login keys of former members whose tokens have expired by the cluster's time.
func (l *Leader) endFormerKeys(ctx context.Context) {
	keys := l.cfg.Table.FormerKeys()
	if len(keys) == 0 || !l.cfg.Clock.Settled() {
		return
	}
	var cmd raftfsm.Command
	switch now := l.cfg.Clock.Now(); {
	case keys[0].SignedUntil == raftfsm.Unrecorded:
		cmd = raftfsm.Command{Kind: raftfsm.KindFormerKeysDate, ExpiresUnix: now.Add(admin.MaxTokenTTL).Unix()}
	case keys[len(keys)-1].SignedUntil <= now.Unix():
		cmd = raftfsm.Command{Kind: raftfsm.KindFormerKeysEnd, ExpiresUnix: now.Unix()}
	default:
		return
	}
	if _, err := l.apply(ctx, &cmd); err != nil {
		l.log.Warn("dropping the login keys of former nodes failed; retrying", "err", err)
	}
}
