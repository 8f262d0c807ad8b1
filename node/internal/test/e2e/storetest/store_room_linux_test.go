package storetest

import (
	"errors"
	"math/rand/v2"
	"path/filepath"
	"syscall"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/tier"
)

// TestSmallDisk: after its messages are deleted, a full store takes about as many again.
func TestSmallDisk(t *testing.T) {
	tier.Long(t, "fills a disk three times")
	disk := t.TempDir()
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=360m"); err != nil {
		t.Skipf("mounting a small disk needs root: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(disk, syscall.MNT_DETACH) })
	c := testcluster.Parallel(t)
	n := c.Found("n1", func(cfg *node.Config) {
		cfg.Data, cfg.MinFreeDisk, cfg.StoreLog = filepath.Join(disk, "n1"), node.DefaultConfig().MinFreeDisk, 0
	})
	alice, random, text := c.Dial("alice", n), rand.NewChaCha8([32]byte{}), make([]byte, 512<<10)
	send := func() error {
		_, _ = random.Read(text) // never fails
		r, err := alice.SendTo(c.Ctx, client.ToClient("bob"), text, client.Keep(), client.WithTimeout(wire.MaxTimeout))
		if r.Code == wire.Full {
			return errors.New("full")
		} else if err != nil {
			t.Fatal(err)
		}
		return nil
	}
	for range 3 {
		for range 100 { // half of what the disk has beyond the reserve
			c.Until("room for a message", send)
		}
		for send() == nil {
		}
		if _, err := n.Parts().ForgetUser(c.Ctx, wire.ClientID{ID: "bob"}); err != nil {
			t.Fatal(err)
		}
	}
	c.Until("room for a message", send)
}
