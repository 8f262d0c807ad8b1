package doortest

import (
	"testing"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
)

// The rows for a cluster in production that has no option, and a room that has no setting. A back end's publish needs
// no membership. A share with a wildcard needs a grant for its filter.
var defaultRules = []rule{
	{
		name: "member", prepare: allAreMembers, set: func(*scene, bool) {},
		entrances: "yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy",
		exits:     "y.. y.. y.. y.. n.. y.. y.. y.. y.. n.. y.. y.. y.. y.. y.. y..",
	},
	{
		name: "outsider", prepare: onlyOthersAreMembers, set: func(*scene, bool) {},
		entrances: "n. n. n. n. n. n. n. y. y. y. y. n. n. n. y. n. y.", // for the reaction, sam becomes a member
		exits:     "n.. n.. n.. n.. n.. n.. n.. n.. n.. n.. n.. n.. n.. n.. n.. n..",
	},
	{
		name: "join list", prepare: mayJoinAll, set: func(*scene, bool) {},
		entrances: "yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy",
		exits:     "y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y..",
	},
	{
		// A job that is handed over still waits for its share, so a worker who is added again may get it.
		name: "removed", prepare: allAreMembers, set: remove,
		entrances: "nn nn nn nn nn nn nn yy yy yy yy nn nn nn nn nn yy",
		exits:     "nn. nn. nn. nn. nn. n.n nnn nnn nnn nnn nyn nyn nyn nn. nnn nnn",
	},
}

func openOtherGroups(s *scene) {
	s.setAccess(lobby, admin.AccessOpen)
	s.setAccess("later", admin.AccessOpen)
}

func allAreMembers(s *scene) {
	openOtherGroups(s)
	s.addMembers("sam", "rita", "ann")
}

func onlyOthersAreMembers(s *scene) {
	openOtherGroups(s)
	othersAreMembers(s)
}

func mayJoinAll(s *scene) {
	onlyOthersAreMembers(s)
	s.grants = auth.Lists{Join: &[]string{"*"}}
}

func withoutOptions(cfg *node.Config) { cfg.Dev, cfg.Hooks = false, node.Hooks{} }

func TestEachDoorWithoutOptions(t *testing.T) {
	tier.Long(t, "hundreds of tenants on real nodes")
	var all []cell
	for i := range defaultRules {
		all = append(all, defaultRules[i].cells(false)...)
	}
	t.Run("embedded", func(t *testing.T) { newWorld(t, 3, "", withoutOptions).runAll(t, all) })
	t.Run("postgres", func(t *testing.T) { newWorld(t, 2, pgrig.Start(t).URL("imroute"), withoutOptions).runAll(t, all) })
}
