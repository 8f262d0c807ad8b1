package upgradetest

import (
	"log/slog"
	"strings"
	"testing"

	"imroute/cli/clitest"
	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
)

// The log of a node that raises the level names the rules that begin, and none that applied before.
func TestRaiseAtStartNamesTheNewRules(t *testing.T) {
	t.Parallel()
	for _, level := range []uint32{raftfsm.MembershipFeatureLevel, raftfsm.PrivateFeatureLevel, raftfsm.ProtectionFeatureLevel} {
		var log clitest.Buffer
		n, err := node.Start(t.Context(), config(thaw(t, level).data()), slog.New(slog.NewTextHandler(&log, nil)))
		check(t, err)
		same(t, "the level", n.Parts().Table.FeatureLevel(), raftfsm.ProtectionFeatureLevel)
		testcluster.Stop(t, n)
		for _, step := range []string{"slots", "imroute_sub", "service:NAME", "send list"} {
			if named := strings.Contains(log.String(), step); named != (level < raftfsm.ProtectionFeatureLevel) {
				t.Errorf("from level %d, the log names %q: %v", level, step, named)
			}
		}
		if level >= raftfsm.PrivateFeatureLevel && strings.Contains(log.String(), "private now") {
			t.Errorf("from level %d, the log says that groups have become private", level)
		}
	}
}
