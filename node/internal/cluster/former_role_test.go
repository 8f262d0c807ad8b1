package cluster

import (
	"errors"
	"os"
	"testing"

	"imroute/node/datadir"
	"imroute/raftfsm"
)

func TestFormerRole(t *testing.T) {
	frozen, err := os.ReadFile("../../../testdata/formats/8/leaving/former-role.txt")
	if err != nil {
		t.Fatal(err)
	}
	dir := folder(t)
	for _, c := range []struct {
		text string
		role raftfsm.Role
		err  error
	}{{string(frozen), raftfsm.RoleVoter, nil}, {"auto\r\n", raftfsm.RoleAuto, nil}, {"removed\n", 0, datadir.ErrDamaged}} {
		if err := dir.SetSecret(formerRoleFile, []byte(c.text)); err != nil {
			t.Fatal(err)
		}
		if role, err := formerRole(dir); role != c.role || !errors.Is(err, c.err) {
			t.Errorf("%q is read as %v, %v", c.text, role, err)
		}
	}
}
