package disktest

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
)

// BenchmarkLevelOff prints where a node's logs and memory stop growing. As under light load, each login and each
// message has a log entry of its own. Run it for 24 rounds or more.
func BenchmarkLevelOff(b *testing.B) {
	const loginsPerRound, users = 4000, 100
	c, ctx := testcluster.Start(b, 1, testcluster.KeepLease), b.Context()
	noise, payload := rand.NewChaCha8([32]byte{}), make([]byte, 6<<10)
	fmt.Println("logins, and in MiB: routing log, store's log, store, live heap, resident")
	for logins := 0; b.Loop(); {
		for range loginsPerRound {
			logins++
			id := fmt.Sprintf("user%d/%d", logins%users, logins)
			device, err := client.Dial(ctx, client.Config{Addrs: []string{c.Nodes[0].Addrs().ClientTCP}, Client: id, Timeout: wire.MaxTimeout})
			c.Must(err)
			_, _ = noise.Read(payload) // it cannot fail
			_, err = device.Send(ctx, "archive", payload, client.Keep())
			c.Must(err, device.Close(ctx))
		}
		c.Must(c.Admin.SetStoreRule(ctx, admin.StoreRule{Count: 10})) // begins a pass of retention
		var total, resident int
		statm, err := os.ReadFile("/proc/self/statm")
		c.Must(err)
		_, err = fmt.Sscan(string(statm), &total, &resident)
		c.Must(err)
		var mem runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&mem)
		size := func(folder string) int64 { return folderBytes(filepath.Join(c.Dir("n1"), folder)) >> 20 }
		fmt.Println(logins, size("raft"), size("history/raft"), size("history/state"), mem.HeapAlloc>>20, resident*os.Getpagesize()>>20)
	}
}

// folderBytes leaves out files that vanish meanwhile.
func folderBytes(dir string) (size int64) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil {
			if info, err := entry.Info(); err == nil {
				size += info.Size()
			}
		}
		return nil
	})
	return size
}
