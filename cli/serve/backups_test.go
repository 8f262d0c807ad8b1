package serve

import (
	"strings"
	"testing"
)

func TestEmptySettingOfBackupsGivesAHint(t *testing.T) {
	for _, c := range []struct {
		env          map[string]string
		config, want string
	}{
		{map[string]string{"KEY": ""}, "backup-to: b\nbackup-encrypt-to: ${KEY}", "not encrypted"},
		{map[string]string{"KEY": ""}, "backup-to: b\nbackup-encrypt-to:\n  - ${KEY}", "not encrypted"},
		{map[string]string{"IMROUTE_BACKUP_ENCRYPT_TO": ""}, "backup-to: b", "not encrypted"},
		{nil, "backup-to: ${PLACE:-}", "makes no backups"},
		{nil, "backup-to: b", ""},
		{nil, "", ""},
	} {
		s, report := startWith(t, c.env, c.config)
		if s == nil {
			t.Fatalf("%q: the node does not start: %s", c.config, report)
		}
		if hints := strings.Join(s.BackupHints(), ""); !strings.Contains(hints, c.want) || (hints == "") != (c.want == "") {
			t.Errorf("%q with %v: %q", c.config, c.env, hints)
		}
	}
}
