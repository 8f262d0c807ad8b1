package movetest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/faults"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const repository = "../../../../../"

func TestMain(m *testing.M) {
	tier.PackageLong()
	os.Exit(child.Main(m))
}

// cluster is a cluster with the shell of its operator.
type cluster struct {
	*testcluster.Cluster
	t   *testing.T
	dir string
}

func start(t *testing.T, size int, dir, store string) *cluster {
	faults.Binary(t) // before any wait begins
	nodes := testcluster.Start(t, size, testcluster.WithMQTT, func(cfg *node.Config) { cfg.Store = store })
	c := &cluster{Cluster: nodes, t: t, dir: dir}
	c.follow("1. Start the new cluster")
	return c
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// last is a node that has not founded the cluster, and so forwards to the writer.
func (c *cluster) last() *node.Node { return c.Nodes[len(c.Nodes)-1] }

func (c *cluster) try(script string) (string, error) {
	cmd := exec.CommandContext(c.t.Context(), "sh", "-ec", `imctl() { "$PROGRAM" "$@"; }; `+script)
	cmd.Dir = c.dir
	cmd.Env = []string{"PROGRAM=" + faults.Binary(c.t), "HOME=" + c.dir, "IMCTL_ADDR=" + c.last().Addrs().Admin}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return string(out), err
}

// run repeats a script until it succeeds, because an election may interrupt it.
func (c *cluster) run(script string) (out string) {
	c.t.Helper()
	wait.For(c.t, script, func() (err error) {
		out, err = c.try(script)
		return err
	})
	return out
}

// commands returns the code below a heading of the guide.
func (c *cluster) commands(heading string) string {
	guide, err := os.ReadFile(repository + "docs/operate/store.md")
	c.check(err)
	found := regexp.MustCompile("(?s)# " + regexp.QuoteMeta(heading) + "\n.*?```sh\n(.*?)```").FindSubmatch(guide)
	if found == nil {
		c.t.Fatalf("the guide has no code below %q", heading)
	}
	return string(found[1])
}

func (c *cluster) follow(heading string) string { return c.run(c.commands(heading)) }

// changes returns the number that the guide compares.
func (c *cluster) changes() (changes uint64) {
	wait.Until(c.t, "the writer answers", func() bool {
		status, _ := c.Admin.StoreStatus(c.t.Context())
		for _, n := range status.Nodes {
			if n.Name == status.Writer {
				changes = n.Changes
			}
		}
		return changes > 0
	})
	return changes
}

// device is a client that syncs from a position.
type device struct {
	*client.Client
	c   *cluster
	got chan client.Message
}

func (c *cluster) connect(id string, since uint64) *device {
	d := &device{c: c, got: make(chan client.Message, 100)}
	onReset := func() { c.t.Errorf("the position of %s is void", id) }
	wait.For(c.t, id+" logs in", func() (err error) {
		d.Client, err = client.Dial(c.t.Context(), client.Config{
			Addrs: []string{c.last().Addrs().ClientTCP}, Client: id, Timeout: wire.MaxTimeout,
			Sync: &client.Sync{Since: since, OnReset: onReset}, OnMessage: func(m client.Message) { d.got <- m },
		})
		return err
	})
	c.t.Cleanup(d.leave)
	return d
}

func (d *device) leave() { _ = d.Close(context.Background()) }

func (d *device) say(text string) uint64 {
	r, err := d.SendTo(d.c.t.Context(), client.ToGroup("team"), []byte(text), client.Keep())
	d.c.check(err)
	return r.Seq
}

// gets expects the next message, and returns its position.
func (d *device) gets(seq uint64) uint64 {
	d.c.t.Helper()
	var m client.Message
	select {
	case m = <-d.got:
	case <-time.After(wait.Patience):
	}
	if m.Seq != seq {
		d.c.t.Fatalf("got message %d %q, want %d", m.Seq, m.Payload, seq)
	}
	return m.At
}

func (c *cluster) lamp() *mqtttest.Client {
	return mqtttest.Connect(c.t, c.last().Addrs().MQTT, packet.Connect{Version: packet.V311, ClientID: "bob/lamp"})
}

func TestGuide(t *testing.T) {
	db, dir := pgrig.Start(t), t.TempDir()
	old, next := start(t, 3, dir, ""), start(t, 2, dir, db.URL("imroute"))
	old.run("imctl group add team bob; imctl user block bob eve")
	ann, bob, lamp := old.connect("ann", 0), old.connect("bob/phone", 0), old.lamp()
	position := bob.gets(ann.say("seen"))
	bob.leave()
	missed := ann.say("missed")
	lamp.Subscribe("home/#", 1)
	lamp.Disconnect()
	_, err := old.Admin.Publish(t.Context(), admin.PublishRequest{Topic: "home/light", Payload: new("on"), QoS: 1, Retain: true})
	old.check(err)

	old.follow("2. Stop writes")
	old.follow("3. Back up")
	if route, _ := old.Admin.Presence(t.Context(), wire.ClientID{ID: "ann"}); route.Online {
		t.Error("a client can still write")
	}
	if out, err := next.try(next.commands("4. Restore")); err != nil {
		if strings.Contains(out, "not empty") {
			t.Fatal(err)
		}
		t.Log(err)
		next.follow("If the restore is interrupted")
	}
	wait.Until(t, "a second restore is refused", func() bool {
		out, _ := next.try(next.commands("4. Restore"))
		return strings.Contains(out, "not empty: it has blocks and stored conversations")
	})
	next.follow("If the restore is interrupted")

	if before, after := old.changes(), next.changes(); before != after {
		t.Errorf("%d changes have become %d", before, after)
	}
	const read = "imctl user export bob; imctl mqtt get-retained home/light"
	if before, after := old.run(read), next.run(read); before != after || !strings.Contains(after, `"missed"`) {
		t.Errorf("before the move:\n%s\nafter it:\n%s", before, after)
	}
	bob = next.connect("bob/phone", position)
	bob.gets(missed)
	bob.gets(next.connect("ann", 0).say("new"))
	next.lamp().Take("home/light", "on")

	old.follow("Go back")
	old.connect("bob/phone", position).gets(missed)
}
