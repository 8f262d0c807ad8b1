package ops

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node"
)

// How a check ended.
const (
	fine    = "ok"
	advice  = "advice"  // works, and production usually needs more
	warning = "warn"    // works, and will cause trouble
	problem = "problem" // does not work
)

// finding is the result of one check.
type finding struct {
	Check string `json:"check"`
	State string `json:"state"` // ok, advice, warn or problem
	Found string `json:"found"` // with what to do, unless the state is ok
}

// doctor collects findings.
type doctor struct {
	*kit.App
	findings []finding
}

func (d *doctor) say(check, state, format string, args ...any) {
	d.findings = append(d.findings, finding{check, state, fmt.Sprintf(format, args...)})
}

// sayUnless says bad, or good if bad is empty.
func (d *doctor) sayUnless(check, bad, good string) {
	if bad != "" {
		d.say(check, warning, "%s", bad)
	} else {
		d.say(check, fine, "%s", good)
	}
}

func newDoctorCmd(a *kit.App) *cobra.Command {
	data, clients := "", 0
	c := &cobra.Command{
		Use: "doctor [HOST[:PORT]...]", SuggestFor: []string{"check", "diagnose", "preflight"}, Short: "Check this machine and the cluster, and suggest fixes",
		Long: `Before the first start, doctor checks whether this machine is fit for a node: open files, UDP
buffers, disk and ports. HOST:PORT are mesh addresses of other nodes that it should reach. Run it on
each machine to check both directions. If a node on this machine waits for its cluster, doctor
lists the nodes that do not answer it. A node with --no-context is found by --data.

With a running cluster, it also checks the health, versions, clocks, disks and connections of all
nodes, what their ports show to this machine, and when certificates expire. It names nodes whose flags
differ from the others'. Outside development mode, it advises on protective settings that are off.

The exit code is 0 if nothing is worse than a warning, and 2 if there is a problem.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, others []string) error {
			d := &doctor{App: a}
			d.machine(cmd.Context(), clients, data)
			d.others(cmd.Context(), others)
			if folder, why := kit.FindWaiting(a.ContextPath(), data); why != "" {
				d.say("this node", problem, "the node of %s waits for its cluster: %s", folder, why)
			}
			if err := d.cluster(cmd.Context()); err != nil {
				f := kit.AsFailure(err, a.Timeout.String())
				d.say("cluster", problem, "%s. %s", f.Text, f.Hint)
			}
			return d.report()
		},
	}
	flagkind.Folder(c.Flags(), &data, "data", ".", "folder for the data of the node")
	c.Flags().IntVar(&clients, "clients", 10_000, "how many clients a node should have capacity for")
	return c
}

func (d *doctor) report() error {
	// Scripts expect that all findings of a sound cluster are ok, so advice has a list of its own.
	findings, advised := []finding{}, []finding{}
	for _, f := range d.findings {
		if f.State == advice {
			advised = append(advised, f)
		} else {
			findings = append(findings, f)
		}
	}
	if err := d.Answer(map[string]any{"findings": findings, "advice": advised}, func() {
		t := kit.NewTable("CHECK", "STATE", "FOUND")
		for _, f := range d.findings {
			t.Row(f.Check, f.State, f.Found)
		}
		d.Print(t.String())
	}); err != nil {
		return err
	}
	if slices.ContainsFunc(d.findings, func(f finding) bool { return f.State == problem }) {
		return &kit.Failure{Exit: kit.ExitDegraded, Code: problem, Text: problem, Quiet: true}
	}
	return nil
}

// machine checks what a node needs of this machine.
func (d *doctor) machine(ctx context.Context, clients int, data string) {
	// A new data folder does not exist yet.
	for folder := kit.Absolute(data); ; folder = filepath.Dir(folder) {
		if _, err := os.Stat(folder); err == nil || folder == filepath.Dir(folder) {
			data = folder
			break
		}
	}
	files, buffers, disk, err := node.CheckMachine(clients, data)
	if err != nil {
		d.say("machine", problem, "%v", err)
		return
	}
	d.sayUnless("open files", files, fmt.Sprintf("enough for %d clients", clients))
	d.sayUnless("UDP buffers", buffers, "large enough for bursts")
	d.sayUnless("disk space", disk, "enough in "+data)
	d.writes(ctx, data)
}

// A write to the Raft log is part of each login. A healthy disk takes about a millisecond, and a
// spinning one ten.
const (
	syncs    = 20
	slowSync = 50 * time.Millisecond
)

// writes measures how long a small write takes to reach the disk.
func (d *doctor) writes(ctx context.Context, folder string) {
	f, err := os.CreateTemp(folder, ".imctl-doctor-*")
	if err != nil {
		d.say("disk speed", warning, "cannot write to %s, so the disk was not measured: run this as the user of the node, or name the folder with --data", folder)
		return
	}
	defer os.Remove(f.Name())
	defer f.Close()
	began := time.Now()
	for i := 0; i < syncs && ctx.Err() == nil; i++ {
		_, err := f.Write(make([]byte, 4096))
		if err = errors.Join(err, f.Sync()); err != nil {
			d.say("disk speed", problem, "the disk of %s fails: %v", folder, err)
			return
		}
	}
	if sync := time.Since(began) / syncs; sync > slowSync {
		d.say("disk speed", warning, "a write to %s takes %s, and logins wait for it: %s", folder, kit.Short(sync), fasterDisk)
	} else {
		d.say("disk speed", fine, "a write to %s takes %s", folder, kit.Short(sync))
	}
}

const fasterDisk = "use a faster disk, or one that other programs leave alone"

// free checks whether the usual ports of a node are free, before there is one.
func (d *doctor) free() {
	usual := wire.Addrs{Mesh: ":7900", ClientTCP: ":7901", ClientWS: ":7902", Admin: ":7903"}
	got, release, err := kit.HoldAddrs(usual)
	if err != nil || got != usual {
		d.say("ports", warning, "some of 7900 to 7903 are taken. Is a node running here? If not, stop the program that has them, or choose other ports for the node")
	} else {
		d.say("ports", fine, "7900 to 7903 are free")
	}
	if err == nil {
		release()
	}
}

// others checks whether the mesh ports of other nodes answer.
func (d *doctor) others(ctx context.Context, addrs []string) {
	for _, addr := range addrs {
		host, _, err := net.SplitHostPort(addr)
		if err != nil { // a name alone means the usual port
			host, addr = addr, net.JoinHostPort(addr, "7900")
		}
		switch _, err := net.DefaultResolver.LookupHost(ctx, host); {
		case err != nil:
			d.say("other nodes", problem, "%s cannot be looked up: %v. Nodes need each other's names, for example in /etc/hosts", addr, err)
		case kit.IsMesh(ctx, addr):
			d.say("other nodes", fine, "%s answers", addr)
		default:
			d.say("other nodes", warning, "%s does not answer: start the node there, or open this UDP port and the one four above it in the firewall. "+
				"A node that still waits for its cluster does not answer either: run doctor there", addr)
		}
	}
}
