package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func reopen(t *testing.T, d *Dir) *Dir {
	t.Helper()
	succeed(t, d.Close())
	return mustOpen(t, d.Path())
}

func TestOnlyTheSameLockIsProof(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells locks apart")
	}
	d := mustOpen(t, t.TempDir())
	_, err := d.Boot()
	succeed(t, err)
	if d = reopen(t, d); !d.SameLock() {
		t.Error("a restart in place has no proof")
	}
	succeed(t, d.Close())
	elsewhere := t.TempDir()
	succeed(t, os.CopyFS(elsewhere, os.DirFS(d.Path())))
	clone := reopen(t, mustOpen(t, elsewhere))
	if clone.SameLock() {
		t.Error("the second start of a clone has a proof")
	}
	_, err = clone.Boot()
	succeed(t, err)
	if !clone.SameLock() || !reopen(t, clone).SameLock() {
		t.Error("a folder that was moved and has come up has no proof")
	}
}

func TestFencedNamesOnlyTheLastBoot(t *testing.T) {
	d := mustOpen(t, t.TempDir())
	boot, err := d.Boot()
	succeed(t, errors.Join(err, d.NoteFenced(boot)))
	if d = reopen(t, d); d.Fenced() != boot {
		t.Errorf("boot %d is fenced, want %d", d.Fenced(), boot)
	}
	_, err = d.Boot()
	succeed(t, errors.Join(err, d.NoteFenced(boot)))
	if d = reopen(t, d); d.Fenced() != 0 || d.LastBoot() != boot+1 {
		t.Errorf("boot %d of %d is fenced", d.Fenced(), d.LastBoot())
	}
}

func TestRefusalLastsUntilRecovery(t *testing.T) {
	d := mustOpen(t, t.TempDir())
	succeed(t, errors.Join(d.MarkAsCopy(), d.Tick()))
	for start := range 3 {
		if d = reopen(t, d); !errors.Is(d.CheckCopy(), ErrCopied) {
			t.Fatalf("start %d is not refused", start)
		}
	}
	succeed(t, d.SetRecovered(Recovered{Generation: 1}))
	succeed(t, reopen(t, d).CheckCopy())
}

func TestRepairRestoresTheLatestContent(t *testing.T) {
	d := mustOpen(t, t.TempDir())
	succeed(t, errors.Join(d.SetSecret(NodeKey, []byte("key")), d.SetSecret(AdminTok, []byte("token")), d.SetSecret(Guests, []byte("yes"))))
	succeed(t, d.Protect(NodeKey, AdminTok, Guests))
	boot, err := d.Boot()
	succeed(t, errors.Join(err, d.RemoveSecret(Guests), os.RemoveAll(filepath.Join(d.Path(), identityDir))))
	for _, file := range []Secret{bootFile, AdminTok} {
		succeed(t, os.WriteFile(d.SecretPath(file), []byte("changed"), 0o600))
	}
	repaired := d.Repair(func(s Secret, _ []byte) bool { return s == AdminTok })
	d = reopen(t, d)
	key, _ := d.Secret(NodeKey)
	token, _ := d.Secret(AdminTok)
	if len(repaired) != 2 || d.LastBoot() != boot || string(key) != "key" || string(token) != "changed" || d.HasSecret(Guests) {
		t.Errorf("repaired %v: boot %d, key %q, token %q, guests %v", repaired, d.LastBoot(), key, token, d.HasSecret(Guests))
	}
}

func TestCopiesFollowEveryProcess(t *testing.T) {
	d := mustOpen(t, t.TempDir())
	succeed(t, errors.Join(d.SetSecret(NodeKey, []byte("key")), d.Protect(NodeKey), d.SetLeaving(AskedLeave)))
	d = reopen(t, d) // like a recovery, it does not call Protect
	boot, err := d.Boot()
	succeed(t, errors.Join(err, d.SetRecovered(Recovered{Generation: 2}), d.Close()))
	for _, file := range []Secret{nodeFile, bootFile, recoveredFile, leavingFile} {
		succeed(t, os.WriteFile(d.SecretPath(file), []byte("{"), 0o600))
	}
	again := mustOpen(t, d.Path())
	recovered, err := again.Recovered()
	leaving, err2 := again.Leaving()
	if again.ID() != d.ID() || again.LastBoot() != boot || recovered.Generation != 2 || leaving != AskedLeave {
		t.Errorf("node %v, boot %d, %+v, leaving %q: %v", again.ID(), again.LastBoot(), recovered, leaving, errors.Join(err, err2))
	}
	if succeed(t, again.RemoveSecrets()); again.HasSecret(copiesFile) {
		t.Error("the copies of the secrets are left")
	}
}
