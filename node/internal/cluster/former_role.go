package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"imroute/node/datadir"
	"imroute/raftfsm"
)

// A node that leaves makes itself a non-voter, and the table cannot tell that from an operator's decision. So the folder
// has the former role from before that command is proposed until the role is restored.

const formerRoleFile datadir.Secret = "former-role.txt"

// becomeNonVoter records the role and gives it up. If an interrupted leave has done so already, its record stays.
func (m *Member) becomeNonVoter(ctx context.Context) error {
	if row, _ := m.Table.Node(m.self.ID); row.Role == raftfsm.RoleAuto || row.Role == raftfsm.RoleVoter {
		if err := m.self.cfg.Dir.SetSecret(formerRoleFile, []byte(row.Role.String()+"\n")); err != nil {
			return m.Fail(fmt.Errorf("remembering this node's role: %w", err))
		}
	}
	return m.takeRole(ctx, raftfsm.RoleNonVoter)
}

func (m *Member) takeRole(ctx context.Context, role raftfsm.Role) error {
	return m.agree(ctx, &raftfsm.Command{Kind: raftfsm.KindNodeRole, Node: m.self.ID, Role: role})
}

// restoreRole undoes becomeNonVoter. After a failure, the next incarnation tries again.
func (m *Member) restoreRole(ctx context.Context) {
	former, err := formerRole(m.self.cfg.Dir)
	if errors.Is(err, datadir.ErrMissing) {
		return
	}
	// An operator may have promoted the node since. If the table has the former role, it may only be behind.
	if row, _ := m.Table.Node(m.self.ID); err == nil && (row.Role == raftfsm.RoleNonVoter || row.Role == former) {
		err = m.takeRole(ctx, former)
	}
	if err != nil && ctx.Err() == nil {
		m.log.Warn("this node cannot take the role again that it had before it began to leave", "err", err,
			"hint", "if it has lost its vote, run `imctl node promote`")
	}
	if err == nil || errors.Is(err, datadir.ErrDamaged) {
		if err := m.self.cfg.Dir.RemoveSecret(formerRoleFile); err != nil {
			m.stop(fmt.Errorf("forgetting this node's former role: %w", err))
		}
	}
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
