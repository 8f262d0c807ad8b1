package upgradetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/raftfsm"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// running is a node of this program, with the credentials of a sample's release.
type running struct {
	*node.Node
	t          *testing.T
	admin      *admin.Client
	loginToken string
}

func config(data string) node.Config {
	free := node.Bind{Bind: "127.0.0.1:0"}
	return node.Config{
		Name: "n1", Data: data, Mesh: free, ClientTCP: free, ClientWS: free, Admin: free, MinFreeDisk: 1,
		Timings: node.Timings{Heartbeat: 50 * time.Millisecond, Election: 50 * time.Millisecond},
	}
}

func start(t *testing.T, cfg node.Config) *running {
	t.Helper()
	return &running{Node: testcluster.StartNode(t, cfg), t: t}
}

func (r *running) stop() { testcluster.Stop(r.t, r.Node) }

func (r *running) as(token string) *admin.Client {
	c, err := admin.NewClient(admin.ClientConfig{Addrs: []string{r.Addrs().Admin}, Token: token, Timeout: patience})
	check(r.t, err)
	r.t.Cleanup(c.Close)
	return c
}

// oldCredentials reads the sample's admin token, and signs a login token with its key. Call it
// before the first start.
func (s *sample) oldCredentials() (adminToken, loginToken string) {
	return s.read("n1/secrets/admin.token"), s.loginToken("carol")
}

// loginToken signs with the key that the release used. A frozen token would expire within a year.
func (s *sample) loginToken(id string) string {
	keys, err := auth.ParseKeys([]byte(s.read("n1/secrets/client.key")))
	check(s.t, err)
	token, err := auth.Sign(keys[0], auth.Token{Client: wire.ClientID{ID: id}, Begins: time.Now(), TTL: time.Hour})
	check(s.t, err)
	return token
}

func (r *running) with(adminToken, loginToken string) *running {
	r.admin, r.loginToken = r.as(adminToken), loginToken
	return r
}

func (r *running) login() error {
	ctx, cancel := context.WithTimeout(r.t.Context(), patience)
	defer cancel()
	c, err := client.Dial(ctx, client.Config{Addrs: []string{r.Addrs().ClientTCP}, Client: "carol", Token: r.loginToken})
	if err != nil {
		return err
	}
	return c.Close(ctx)
}

// accepts checks the old credentials, and the settings and members of the sample.
func (r *running) accepts(s *sample) {
	t := r.t
	t.Helper()
	check(t, r.login())
	r.hasMinimumLevel(r.admin)
	status, err := r.admin.ClusterStatus(t.Context())
	check(t, err)
	same(t, "cluster", status.ClusterID, s.Status.ClusterID)
	same(t, "settings", status.Settings, s.Status.Settings)
	same(t, "members", status.NodesUp+status.NodesDown, uint32(len(s.Nodes)))
	if s.Level >= raftfsm.KeyFeatureLevel {
		_, err = r.as(s.read("api.key")).Settings(t.Context())
		check(t, err)
		if _, err = r.as(s.read("revoked.key")).Presence(t.Context(), wire.ClientID{ID: "ann"}); !refused(err) {
			t.Errorf("a revoked API key: %v", err)
		}
	}
}

func refused(err error) bool {
	e, ok := errors.AsType[*admin.Error](err)
	return ok && e.Status == admin.StatusUnauthorized
}

func (r *running) hasMinimumLevel(api *admin.Client) {
	r.t.Helper()
	status, err := api.ClusterStatus(r.t.Context())
	check(r.t, err)
	if status.FeatureLevel < raftfsm.MinFeatureLevel {
		r.t.Errorf("%s serves at feature level %d", r.Name(), status.FeatureLevel)
	}
}

// awaitMigration waits until the node has done what follows from its new feature level.
func (s *sample) awaitMigration() {
	s.t.Helper()
	wait.For(s.t, "the folder's new version and the node's own login key", func() error {
		version, key := s.read("n1/node.json"), s.read("n1/secrets/client.key")
		if !strings.Contains(version, `"version":3`) || !strings.Contains(key, `"node-`) {
			return fmt.Errorf("node.json is %s", version)
		}
		return nil
	})
}

// A node starts on each frozen folder, and raises the feature level by itself. The credentials of the
// release stay valid, also after a restart from a snapshot, until they are rotated.
func TestFrozenFoldersKeepCredentials(t *testing.T) {
	eachSample(t, func(t *testing.T, s *sample) {
		adminToken, loginToken := s.oldCredentials()
		r := start(t, config(s.data())).with(adminToken, loginToken)
		r.accepts(s)
		s.awaitMigration()
		r.accepts(s)
		_, err := r.admin.TakeSnapshot(t.Context())
		check(t, err)
		r.stop()
		r = start(t, config(s.data())).with(adminToken, loginToken)
		r.accepts(s)
		if !tier.RunsLong() {
			return // each rotation takes up to a second
		}

		check(t, r.admin.Rotate(t.Context(), admin.SecretClientKey))
		if err := r.login(); err == nil {
			t.Error("a login token outlived the rotation of its key")
		}
		check(t, r.admin.Rotate(t.Context(), admin.SecretAdminToken))
		if _, err := r.admin.Settings(t.Context()); !refused(err) {
			t.Errorf("the admin token after its rotation: %v", err)
		}
	})
}

// A backup of a cluster of format 1 brings its login tokens into a new cluster, but not its admin
// token.
func TestBackupKeepsInheritedLoginKey(t *testing.T) {
	t.Parallel()
	s := thaw(t, raftfsm.KeyFeatureLevel)
	adminToken, loginToken := s.oldCredentials()
	stream, _, err := start(t, config(s.data())).as(adminToken).Backup(t.Context())
	check(t, err)
	defer stream.Close()
	backup, err := io.ReadAll(stream)
	check(t, err)

	empty := &sample{t: t, dir: t.TempDir()}
	cfg := config(empty.data())
	cfg.Bootstrap = true
	r := start(t, cfg).with(empty.read("n1/secrets/admin.token"), loginToken)
	check(t, r.admin.Restore(t.Context(), bytes.NewReader(backup), int64(len(backup)), false))
	check(t, r.login())
	if _, err := r.as(adminToken).Settings(t.Context()); !refused(err) {
		t.Errorf("the admin token of the lost cluster: %v", err)
	}
}
