package member

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"imroute/node/clock"
	"imroute/node/datadir"
	"imroute/raftfsm"
)

// A node that leaves makes itself a non-voter, and the table cannot tell that from an operator's decision. So the folder
// has the former role from before that command is proposed until the role is restored.

const formerRoleFile datadir.Secret = "former-role.txt"

// becomeNonVoter keeps the record of an earlier attempt to leave, after which the node may be a non-voter already.
func (m *Member) becomeNonVoter(ctx context.Context) error {
	if row, _ := m.Table.Node(m.self.ID); row.Role == raftfsm.RoleAuto || row.Role == raftfsm.RoleVoter {
		if err := m.self.cfg.Dir.SetSecret(formerRoleFile, []byte(row.Role.String()+"\n")); err != nil {
			return m.fail(fmt.Errorf("remembering this node's role: %w", err))
		}
	}
	return m.takeRole(ctx, raftfsm.RoleNonVoter)
}

func (m *Member) takeRole(ctx context.Context, role raftfsm.Role) error {
	return m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindNodeRole, Node: m.self.ID, Role: role})
}

// restoreRole undoes becomeNonVoter, unless an operator has chosen another role since. It tries until that is done, or
// until the node is asked to leave again.
func (m *Member) restoreRole(ctx context.Context) {
	former, err := formerRole(m.self.cfg.Dir)
	if errors.Is(err, datadir.ErrMissing) {
		return
	}
	if err != nil {
		m.log.Warn("this node cannot tell which role it had before it began to leave", "err", err,
			"hint", "if it has lost its vote, run `imctl node promote`")
	}
	for try := 0; err == nil && !m.hasRoleAgain(ctx, former); try++ {
		if m.leave.asked.Load() || !clock.Sleep(ctx, dutyPauses.Pause(try)) {
			return
		}
	}
	if err := m.self.cfg.Dir.RemoveSecret(formerRoleFile); err != nil {
		m.Stop(fmt.Errorf("forgetting this node's former role: %w", err))
	}
}

// hasRoleAgain makes one attempt. It proposes also if the table shows the former role, because the table may be behind.
func (m *Member) hasRoleAgain(ctx context.Context, former raftfsm.Role) bool {
	if row, _ := m.Table.Node(m.self.ID); row.Role != former && row.Role != raftfsm.RoleNonVoter {
		return true
	}
	err := m.takeRole(ctx, former)
	if err != nil {
		m.log.Debug("cannot take the former role yet", "err", err)
	}
	return err == nil
}

func formerRole(dir *datadir.Dir) (raftfsm.Role, error) {
	text, err := dir.Secret(formerRoleFile)
	if err != nil {
		return 0, err
	}
	for _, role := range []raftfsm.Role{raftfsm.RoleAuto, raftfsm.RoleVoter} {
		if strings.TrimSpace(string(text)) == role.String() {
			return role, nil
		}
	}
	return 0, fmt.Errorf("%s is %w", dir.SecretPath(formerRoleFile), datadir.ErrDamaged)
}
