package restoretest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/iotest"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/wait"
)

// restoring makes a node restore what open returns.
func restoring(open func() io.Reader) func(*node.Config) {
	return func(cfg *node.Config) {
		cfg.RestoreFrom = func(context.Context, *slog.Logger) (io.ReadCloser, error) { return io.NopCloser(open()), nil }
	}
}

func from(backup []byte) func(*node.Config) {
	return restoring(func() io.Reader { return bytes.NewReader(backup) })
}

// lostCluster returns the backup of a cluster with a private ticket, an open lobby, and a ban of eve.
func lostCluster(t *testing.T) []byte {
	old := start(t, "")
	old.open("", "ticket", admin.AccessMembers)
	old.open("", "lobby", admin.AccessOpen)
	_, err := old.Admin.Ban(t.Context(), wire.ClientID{ID: "eve"}, 0, "spam")
	old.check(err)
	defer old.lose()
	return old.backup()
}

func (c *cluster) expectRestored() {
	c.t.Helper()
	bans, err := c.Admin.Bans(c.t.Context(), nil)
	if err != nil || len(bans) != 1 || c.reads(mallory, "ticket") || !c.reads(mallory, "lobby") {
		c.t.Fatalf("the cluster lacks a part of the backup; bans: %v, %v", bans, err)
	}
}

// failsToStart expects an error with this text.
func failsToStart(t *testing.T, text string, changes ...func(*node.Config)) {
	t.Helper()
	cfg := testcluster.Config(t)
	for _, change := range changes {
		change(&cfg)
	}
	n, err := node.Start(t.Context(), cfg, nil)
	if err == nil {
		testcluster.Stop(t, n)
	}
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want %q", err, text)
	}
}

func TestNobodyGetsInBeforeTheRestore(t *testing.T) {
	ctx, backup := t.Context(), lostCluster(t)
	asked, proceed := make(chan struct{}, 1), make(chan struct{})
	cfg := testcluster.Config(t)
	testcluster.WithMQTT(&cfg)
	cfg.RestoreFrom = func(ctx context.Context, _ *slog.Logger) (io.ReadCloser, error) {
		asked <- struct{}{}
		select {
		case <-proceed:
		case <-ctx.Done():
		}
		return io.NopCloser(bytes.NewReader(backup)), nil
	}
	founder, err := node.New(cfg, nil)
	c := &cluster{&testcluster.Cluster{Nodes: []*node.Node{founder}}, t}
	c.check(err)
	c.check(founder.Open(ctx))
	defer c.lose()
	c.Admin, err = admin.NewClient(admin.ClientConfig{Addrs: []string{founder.Addrs().Admin}, Timeout: wait.Patience})
	c.check(err)
	defer c.Admin.Close()
	<-asked // the node has its lease

	if ready, _ := c.Admin.Ready(ctx); ready.Ready || !strings.Contains(strings.Join(ready.Reasons, ""), "restoring") {
		t.Errorf("the node says %+v", ready)
	}
	hello := packet.Connect{Version: packet.V311, ClientID: "meter"}
	if answer := mqtttest.Dial(t, founder.Addrs().MQTT, hello.Version).Login(hello); answer.Reason == 0 {
		t.Error("a device has logged in")
	}
	token, err := c.Admin.CreateToken(ctx, admin.JoinTokenRequest{})
	c.check(err)
	joins := func(cfg *node.Config) {
		cfg.Name, cfg.Bootstrap, cfg.Join, cfg.Token = "n2", false, []string{founder.Addrs().Mesh}, token.Token
	}
	failsToStart(t, "restoring", joins, func(cfg *node.Config) { cfg.JoinWait = 1 })

	close(proceed)
	<-founder.Ready()
	c.expectRestored()
	second := testcluster.Config(t)
	joins(&second)
	restoring(func() io.Reader { t.Error("a node that joins reads the backup"); return &bytes.Buffer{} })(&second)
	testcluster.StartNode(t, second)
}

func TestInterruptedRestoreIsRepeatedOnce(t *testing.T) {
	backup, data := lostCluster(t), t.TempDir()
	sameFolder := func(cfg *node.Config) { cfg.Data = data }
	failsToStart(t, "Nothing was restored", sameFolder, from([]byte("no backup")))
	failsToStart(t, "retry the restore", sameFolder, restoring(func() io.Reader {
		return io.MultiReader(bytes.NewReader(backup[:len(backup)-50]), iotest.ErrReader(errors.New("the line broke")))
	}))
	failsToStart(t, "only a part of a backup", sameFolder)
	c := start(t, "", sameFolder, from(backup))
	c.expectRestored()
	c.open("", "later", admin.AccessOpen)
	c.lose()
	if !start(t, "", sameFolder, from(backup)).reads(mallory, "later") {
		t.Error("a later start has restored the backup again")
	}
}

func TestFlagMayBeDroppedBeforeAnyChange(t *testing.T) {
	data := t.TempDir()
	sameFolder := func(cfg *node.Config) { cfg.Data = data }
	failsToStart(t, "Nothing was restored", sameFolder, from(nil))
	start(t, "", sameFolder).lose()
	start(t, "", sameFolder, from(nil)) // the cluster exists by now
}

// TestFoundingReplacesNoDatabase: the flag has stayed after a move to PostgreSQL, and all nodes are lost.
func TestFoundingReplacesNoDatabase(t *testing.T) {
	store, backup := pgrig.Start(t).URL("imroute"), lostCluster(t)
	sameGroup := func(cfg *node.Config) {
		cfg.Store, cfg.Discover = store, node.Discover{Mode: node.DiscoverOff, Cluster: "chat", Secret: "a secret of the whole group"}
	}
	c := start(t, store, sameGroup, from(backup))
	c.expectRestored()
	c.open("", "later", admin.AccessOpen)
	c.lose()
	failsToStart(t, "is not empty", sameGroup, from(backup))
	if c := start(t, store, sameGroup); !c.reads(mallory, "later") || c.reads(mallory, "ticket") {
		t.Error("the database has lost a message or a rule")
	}
}
