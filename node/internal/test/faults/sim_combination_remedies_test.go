package faults

import (
	"encoding/base64"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"strings"

	"imroute/node"
	"imroute/node/admin"
)

// This file has the small disks of TestCombinations, and the operator who does what health says.

const (
	smallMinFree = 128 << 10 // the store's reserve is four times that
	bulkTenant   = "bulk"
	bulkMessages = 48
	bulkBytes    = 32 << 10 // of each
)

// storeBytes returns the size of the store's files in a data folder. Files may vanish meanwhile.
func storeBytes(data string) (size uint64) {
	_ = filepath.WalkDir(filepath.Join(data, "history"), func(_ string, entry fs.DirEntry, err error) error {
		if err == nil {
			if info, err := entry.Info(); err == nil {
				size += uint64(info.Size())
			}
		}
		return nil
	})
	return size
}

// limitDisk gives the store of a node a disk of this size.
func limitDisk(cfg *node.Config, size uint64) {
	cfg.MinFreeDisk = smallMinFree
	cfg.Host.FreeDisk = func() (uint64, error) { return size - min(size, storeBytes(cfg.Data)), nil }
}

// outgrowDisks moves one or two nodes to small disks of different sizes, and stores more than these may hold. If n
// misses the second half, it needs a whole copy beside its outdated one. Only followHealth ends this fault.
func (c *combination) outgrowDisks(n *simNode) (end func()) {
	for _, small := range []*simNode{n, c.anyNode()} {
		size := storeBytes(small.config().Data) + 3<<19 + c.random.Uint64N(3<<20)
		c.note("%s has a disk of %d KiB", small.name, size>>10)
		c.machines[small.i].disk = size
		c.switchOff(small)()
	}
	c.pass(settleTime / 2)
	noise := rand.NewChaCha8([32]byte{})
	for i := range bulkMessages {
		if i == bulkMessages/2 && c.random.IntN(2) == 0 {
			defer c.switchOff(n)()
			c.pass(settleTime / 2)
		}
		payload := make([]byte, bulkBytes)
		_, _ = noise.Read(payload) // it cannot fail
		q := admin.SendRequest{Tenant: bulkTenant, To: "archive", Keep: true, TimeoutMS: 200}
		q.PayloadB64 = new(base64.StdEncoding.EncodeToString(payload))
		if at := c.operatorsNode(); at != nil {
			_, _ = at.Send(c.ctx, q) // the store may be full or down
			c.c.changes.Add(1)
		}
		c.pass(diskPoll)
	}
	return func() {}
}

// limitedDisks counts the small and the full ones. A single one must not stop the store.
func (c *combination) limitedDisks() (count int) {
	for _, m := range c.machines {
		if m.full || m.disk > 0 {
			count++
		}
	}
	return count
}

func reportsProblem(status admin.ClusterStatus, text string) bool {
	return strings.Contains(strings.Join(status.Problems, "\n"), text)
}

// followHealth carries out the remedies that health names for disks and clocks, and nothing else.
func (c *combination) followHealth() {
	status, _ := c.health() // the next call tries again
	// A damaged copy and one without space leave no majority that could delete messages.
	cannotDelete := reportsProblem(status, "no majority of healthy replicas")
	for _, problem := range status.Problems {
		if at := c.operatorsNode(); at != nil && !c.deleted && strings.Contains(problem, "delete messages") {
			err := at.SetStoreRule(c.ctx, admin.StoreRule{Tenant: bulkTenant, Count: 1})
			c.note("the operator deletes messages (%v): %s", err, problem)
			c.c.changes.Add(2) // the rule and its deletion
			c.deleted = err == nil
		}
		needsSpace := strings.Contains(problem, "Check the disk and its free space") || strings.Contains(problem, "free some there")
		for i, n := range c.nodes {
			switch m := &c.machines[i]; {
			case !strings.Contains(problem, "node "+n.name):
			case strings.Contains(problem, "let NTP set") && n.hardware.ahead.Swap(0) != 0:
				c.note("the operator sets a clock: %s", problem)
			case strings.Contains(problem, "Free disk space") && m.full:
				c.note("the operator frees a disk: %s", problem)
				m.full = false
				c.switchOff(n)()
			case needsSpace && m.disk > 0 && cannotDelete:
				c.note("the operator enlarges a disk: %s", problem)
				m.disk = 0
				c.switchOff(n)()
			}
		}
	}
}
