package faults

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
)

// fileSystems are those of the three nodes in a power cut.
var fileSystems = []string{"ext4", "xfs", "btrfs"}

// powerCut makes all nodes lose what they have not synced. None may take that for damage.
func powerCut() Fault {
	return Fault{
		Name: "power cuts on ext4, XFS and btrfs", Load: storedLoad(), Skip: needsImages,
		Options: Options{Args: []string{"--store-log", "65536"}, prepare: mountImages},
		Do: func(t testing.TB, c *Cluster) time.Duration {
			c.awaitStored(t, wire.Stored, Now())
			c.cutPower(t) // the files are new
			for _, n := range c.Nodes {
				runTool(t, "sync", "-f", n.data) // as the kernel does now and then
			}
			c.Wait(3*time.Second + time.Duration(c.flip(1000))*time.Millisecond)
			return c.cutPower(t)
		},
	}
}

// cutPower returns the time at which the power came back.
func (c *Cluster) cutPower(t testing.TB) time.Duration {
	for _, n := range c.Nodes {
		n.Kill(t)
	}
	for _, n := range c.Nodes {
		n.loseUnsynced(t)
		n.Start(t)
	}
	since := Now()
	for _, n := range c.Nodes {
		n.AwaitReady(t)
		n.awaitCopy(t)
		if strings.Contains(n.wholeLog(t), "damaged") {
			t.Errorf("%s takes a power cut for damage", n.Name)
		}
	}
	return since
}

// needsImages returns the reason why this machine cannot mount disk images, or "" if it can.
func needsImages() string {
	for _, kind := range fileSystems {
		if _, err := exec.LookPath("mkfs." + kind); err != nil {
			return "mkfs." + kind + " is not installed"
		}
	}
	if exec.Command("losetup", "--find").Run() != nil {
		return "a power cut needs root and loop devices"
	}
	return needsDisks()
}

func runTool(t testing.TB, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v: %s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (n *Node) image() string { return n.data + ".img" }

func mountImages(c *Cluster, t testing.TB) {
	for i, n := range c.Nodes {
		runTool(t, "truncate", "-s", "1G", n.image())
		runTool(t, "mkfs."+fileSystems[i], "-q", n.image())
		runTool(t, "mount", "-o", "loop,X-mount.mkdir", n.image(), n.data)
		n.disk = &disk{path: n.data}
	}
}

// loseUnsynced replaces a stopped node's disk by a copy of what has reached the device.
func (n *Node) loseUnsynced(t testing.TB) {
	device := filepath.Base(runTool(t, "findmnt", "-no", "SOURCE", n.data))
	writes := func() []string {
		stat, err := os.ReadFile(filepath.Join("/sys/block", device, "stat"))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Fields(string(stat))[4:9]
	}
	n.c.Await(t, "a copy of the disk", startWait, func(context.Context) error {
		before := writes()
		runTool(t, "cp", "--sparse=always", n.image(), n.image()+".cut")
		if !slices.Equal(before, writes()) {
			return errors.New("the kernel wrote meanwhile")
		}
		return nil
	})
	runTool(t, "umount", n.data)
	runTool(t, "mv", n.image()+".cut", n.image())
	runTool(t, "mount", "-o", "loop", n.image(), n.data)
}
