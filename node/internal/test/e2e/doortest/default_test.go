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
// no membership. A share with a wildcard needs a grant for its filter. A slot has its server's grant.
var defaultRules = []rule{
	{
		name: "member", prepare: allAreMembers, set: func(*scene, bool) {},
		entrances: "yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy",
		exits:     "y.. y.. y.. y.. n.. y.. y.. y.. y.. n.. y.. y.. y.. y.. y.. y..",
	},
	{
		name: "outsider", prepare: onlyOthersAreMembers, set: func(*scene, bool) {},
		entrances: "n. n. n. n. n. n. n. y. y. y. y. n. n. n. y. y. y.", // for the reaction, sam becomes a member
		exits:     "n.. n.. n.. n.. n.. n.. n.. n.. n.. n.. n.. n.. n.. y.. y.. n..",
	},
	{
		name: "join list", prepare: mayJoinAll, set: func(*scene, bool) {},
		entrances: "yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy yy",
		exits:     "y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y..",
	},
	{
		// A job that is handed over still waits for its share, so a worker who is added again may get it.
		name: "removed", prepare: allAreMembers, set: remove,
		entrances: "nn nn nn nn nn nn nn yy yy yy yy nn nn nn nn yy yy",
		exits:     "nn. nn. nn. nn. nn. n.n nnn nnn nnn nnn nyn nyn nyn yn. ynn nnn",
	},
	{
		// A token lasts as long as its connection.
		name: "self-made, and the next token has no grant", prepare: joinedByToken, set: dropJoinList,
		entrances: "ny ny ny ny ny ny ny yy yy yy yy ny ny ny yy yy yy",
		exits:     "ny. ny. ny. ny. ny. nyy nyn nyn nyn nyn nyn nyn nyn yy. yyy nyn",
	},
	{
		name: "self-made, and then for members only", prepare: joinedByToken, set: closeToGrants,
		entrances: "nn nn nn nn nn nn nn yy yy nn nn nn nn nn yy nn yy",
		exits:     "nn. nn. nn. nn. nn. n.n nyn nnn nnn nnn nnn nyn nyn nn. nyn nnn",
	},
}

// The rows for such a cluster with a join hook that refuses the room, and allows every name that it does not know. A
// session's consent to send ends with any fence in the cluster, so a will or a stream has no fixed result after the login.
var hookRules = []rule{
	{
		name: "self-made, and then the hook refuses", prepare: joinedByHook, set: veto(isForRoom),
		entrances: "nn nn nn nn nn n. n. yy yy yy yy nn nn n. yy nn yy",
		exits:     "ny. ny. ny. nn. nn. nnn nyn nnn nyn nnn nyn nnn nnn ny. nyn nyn",
	},
	{
		name: "the hook grants what a filter matches", prepare: onlyOthersAreMembers, set: grantMatching,
		exits: "y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y.. y..",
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

// joinsForGood makes the subject a member by its own join.
func (s *scene) joinsForGood() {
	c := s.sdk(s.subject, nil)
	s.check(c.JoinForGood(s.ctx(), room))
	s.check(c.Close(s.ctx()))
}

func joinedByToken(s *scene) {
	mayJoinAll(s)
	s.joinsForGood()
}

func joinedByHook(s *scene) {
	onlyOthersAreMembers(s)
	s.joinsForGood()
}

func dropJoinList(s *scene, on bool) {
	s.grants = auth.Lists{Join: &[]string{"*"}}
	if on {
		s.grants = auth.Lists{}
	}
}

func closeToGrants(s *scene, on bool) {
	s.setAccess(room, map[bool]string{true: admin.AccessMembers, false: admin.AccessDefault}[on])
}

func isForRoom(j node.PendingJoin) bool { return j.Group == room }

func grantMatching(s *scene, _ bool) { s.setJoinAnswer(node.GrantMatching) }

func withJoinHook(cfg *node.Config) { cfg.Dev, cfg.Hooks.BeforeMessage = false, nil }

func TestEachDoorWithAJoinHook(t *testing.T) {
	tier.Long(t, "dozens of tenants on real nodes")
	var all []cell
	for i := range hookRules {
		all = append(all, hookRules[i].cells(false)...)
	}
	t.Run("embedded", func(t *testing.T) { newWorld(t, 3, "", withJoinHook).runAll(t, all) })
	t.Run("postgres", func(t *testing.T) { newWorld(t, 2, pgrig.Start(t).URL("imroute"), withJoinHook).runAll(t, all) })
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
