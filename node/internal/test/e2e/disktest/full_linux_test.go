package disktest

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/testdata/kit/wait"
)

// smallDisk restarts a node on a disk of its own. The result sets the free space of that disk, in MiB.
func (m *machine) smallDisk() (leave func(free uint64)) {
	disk := m.t.TempDir()
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=1g,nr_inodes=1000"); err != nil {
		m.t.Skipf("mounting a small disk needs root: %v", err)
	}
	m.t.Cleanup(func() { _ = syscall.Unmount(disk, syscall.MNT_DETACH) })
	m.stop()
	must(m.t, os.CopyFS(filepath.Join(disk, "data"), os.DirFS(m.cfg.Data)))
	m.cfg.Data, m.cfg.MinFreeDisk = filepath.Join(disk, "data"), 64<<20
	m.start()
	return func(free uint64) {
		var st syscall.Statfs_t
		must(m.t, syscall.Statfs(disk, &st))
		size := (st.Blocks-st.Bfree)*uint64(st.Bsize) + free<<20
		must(m.t, syscall.Mount("tmpfs", disk, "tmpfs", syscall.MS_REMOUNT, fmt.Sprint("size=", size)))
	}
}

func TestOneFullDiskDoesNotStopTheStore(t *testing.T) {
	long(t)
	all := found(t, 3)
	sound, leave := all[0], all[2].smallDisk()
	sound.awaitSound()

	leave(200)
	sound.awaitHealth("n3", "only the other replicas count")
	sound.store("short")
	leave(100)
	sound.awaitHealth("n3: its replica is closed", "MayFail:0")
	sound.store("closed")

	all[1].stop() // the closed copy is needed now
	wait.For(t, "a full store", func() error {
		r, err := sound.api.Send(t.Context(), admin.SendRequest{From: "shop", To: "bob", Payload: new("refused"), Keep: true})
		if refusal, ok := errors.AsType[*admin.Error](err); r.Code == wire.Full || ok && refusal.Code == wire.Full {
			return nil
		}
		return fmt.Errorf("%+v, %w", r, err)
	})
	leave(500)
	sound.store("free")
	all[1].start()
	sound.awaitSound()
}

func TestDiskWithoutInodesIsFull(t *testing.T) {
	long(t)
	all := found(t, 3)
	sound := all[0]
	all[2].smallDisk()
	sound.awaitSound()

	other := filepath.Join(all[2].cfg.Data, "..", "other")
	var st syscall.Statfs_t
	must(t, errors.Join(os.Mkdir(other, 0o700), syscall.Statfs(other, &st)))
	for i := range st.Ffree - 10 {
		must(t, os.WriteFile(filepath.Join(other, fmt.Sprint(i)), nil, 0o600))
	}
	sound.awaitHealth("n3: its disk has almost no free inodes", "n3: its replica is closed", "MayFail:0")
	sound.store("closed")
	must(t, os.RemoveAll(other))
	sound.awaitSound()
}

func TestDeletingMessagesCuresAFullDisk(t *testing.T) {
	long(t)
	all := found(t, 3)
	sound, small := all[0], all[2]
	leave := small.smallDisk()
	small.stop()
	small.cfg.MinFreeDisk = 2 << 20 // the copy closes below 4 MiB, and needs 8 MiB to open
	small.start()
	noise, payload := rand.NewChaCha8([32]byte{}), make([]byte, 256<<10)
	store := func(count int) {
		for range count {
			_, _ = noise.Read(payload) // it cannot fail
			q := admin.SendRequest{To: "archive", Keep: true}
			q.PayloadB64 = new(base64.StdEncoding.EncodeToString(payload))
			wait.For(t, "a stored message", func() error {
				r, err := sound.api.Send(t.Context(), q)
				return errors.Join(err, mentions(r, "stored"))
			})
		}
	}
	store(40)
	sound.awaitSound()
	leave(3)
	store(100)
	sound.awaitHealth("n3: its replica is closed", "delete messages")
	leave(0)
	must(t, sound.api.SetStoreRule(t.Context(), admin.StoreRule{Count: 1}))
	sound.awaitSound()
	sound.awaitHealth("MayFail:1")
}
