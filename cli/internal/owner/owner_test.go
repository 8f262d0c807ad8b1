package owner

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRestoreData(t *testing.T) {
	const service = 65532
	home, elsewhere := t.TempDir(), t.TempDir()
	if os.Geteuid() != 0 || os.Chown(home, service, service) != nil {
		t.Skip("needs root")
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(os.Chmod(home, 0o700))
	if Of(filepath.Join(home, "new")) != nil {
		t.Error("a new file in an ordinary user's folder is given away")
	}
	check(os.WriteFile(filepath.Join(home, "context.json"), nil, 0o600))
	data, mistaken := Of(filepath.Join(home, "new/data")), Of(home)
	check(os.MkdirAll(filepath.Join(home, "new/data/raft"), 0o700))
	check(os.Symlink(elsewhere, filepath.Join(home, "new/data/link")))
	for _, name := range []string{"new/data/node.json", "new/data/raft/log", "new/data/link/file", "other"} {
		check(os.WriteFile(filepath.Join(home, name), nil, 0o600))
	}
	check(mistaken.RestoreData())
	check(data.RestoreData())
	for name, want := range map[string]int{"new": service, "new/data/raft/log": service, "new/data/link": 0, "new/data/link/file": 0, "other": 0} {
		info, err := os.Stat(filepath.Join(home, name))
		check(err)
		if uid, _ := ids(info); uid != want {
			t.Errorf("%s belongs to %d, want %d", name, uid, want)
		}
	}
	check(os.Chmod(home, 0o777))
	if Of(filepath.Join(home, "next")) != nil {
		t.Error("a new file in a shared folder is given away")
	}
}
