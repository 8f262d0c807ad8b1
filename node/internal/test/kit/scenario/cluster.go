package scenario

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/coder/websocket"
	"github.com/golang-jwt/jwt/v5"

	"imroute/testdata/kit/child"
)

// Only n1 votes. So a busy machine causes no election, and n2 may die.
var nodeNames = []string{"n1", "n2"}

const (
	clusterStart = 3 * time.Minute
	longLease    = time.Minute     // it survives the pauses of a busy machine
	shortLease   = 6 * time.Second // for scenarios that wait for its end
)

// cluster is two processes of imctl that require login tokens. Its groups are open by default.
type cluster struct {
	imctl      child.Imctl
	secret     []byte // signs login tokens
	adminToken string
	nodes      []*child.Node
}

func startCluster(ctx context.Context, imctl string, lease time.Duration, flags ...string) (*cluster, error) {
	dir, err := os.MkdirTemp("", "imroute-scenarios-")
	if err != nil {
		return nil, err
	}
	c := &cluster{imctl: child.Imctl{Path: imctl, Dir: dir}, secret: []byte(rand.Text() + rand.Text())}
	if err := c.start(ctx, lease, flags); err != nil {
		c.stop()
		return nil, fmt.Errorf("starting a cluster: %w", err)
	}
	return c, nil
}

func (c *cluster) start(ctx context.Context, lease time.Duration, common []string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, clusterStart)
	defer cancel()
	keys := fmt.Appendf(nil, `[{"alg":"HS256","key":%q}]`, base64.StdEncoding.EncodeToString(c.secret))
	if err := os.WriteFile(filepath.Join(c.imctl.Dir, "keys.json"), keys, 0o600); err != nil {
		return err
	}
	common = append(common, "--no-context", "--client-keys", "keys.json", "--disk-timeout", "1m")
	for i, flags := range [][]string{
		{"--lease", lease.String(), "--quiet", (2 * lease).String(), "--heartbeat", "200ms", "--election", "200ms"},
		{"--non-voter"},
	} {
		n, err := child.NewNode(nodeNames[i], append(flags, common...)...)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
	}
	if c.adminToken, err = c.imctl.Form(ctx, 1, c.nodes...); err != nil {
		return err
	}
	if err := c.awaitReady(ctx); err != nil {
		return err
	}
	_, err = c.control(ctx, "group", "default", "open")
	return err
}

// awaitReady waits until every node passes its probe, one exits, or ctx ends.
func (c *cluster) awaitReady(ctx context.Context) error {
	for _, n := range c.nodes {
		if err := n.Await(ctx, func() error { return c.probe(ctx, n) }); err != nil {
			return fmt.Errorf("%w\n%s", err, n.Report())
		}
	}
	return nil
}

// probe succeeds if the node admits a client, names all other nodes to it, and stores its message.
func (c *cluster) probe(ctx context.Context, n *child.Node) error {
	conn, err := dialNode(ctx, n, subprotocol)
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	id := rand.Text()
	exchanges := []struct{ send, want fields }{
		{
			fields{"type": "login", "version": 1, "client": id, "instance": "1", "attempt": "1", "token": c.token("probe", id, nil)},
			fields{"type": "welcome", "addrs": slices.Repeat([]any{capture("addr")}, len(c.nodes)-1)},
		},
		{fields{"type": "send", "id": "1", "to": "nobody", "keep": true, "timeout_ms": 5000}, fields{"reason": "stored"}},
	}
	for _, e := range exchanges {
		if err := conn.Write(ctx, websocket.MessageText, encode(e.send)); err != nil {
			return err
		}
		_, answer, err := conn.Read(ctx)
		if err != nil {
			return err
		}
		if !matches(e.want, readFrame(answer).fields, fields{}) {
			return fmt.Errorf("%s is not ready: %s", n.Name, answer)
		}
	}
	return nil
}

// token signs a login token for the user of a client id. No two tokens are equal.
func (c *cluster) token(tenant, client string, more fields) string {
	user, _, _ := strings.Cut(client, "/")
	claims := jwt.MapClaims{"sub": user, "tenant": tenant, "exp": time.Now().Add(time.Hour).Unix(), "jti": rand.Text()}
	maps.Copy(claims, more)
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(c.secret)
	if err != nil {
		panic(err) // the claims are JSON, and the key fits the method
	}
	return token
}

// control runs an operator's command at n1, and returns its output.
func (c *cluster) control(ctx context.Context, args ...string) (string, error) {
	return c.imctl.Run(ctx, append(args, "--addr", c.nodes[0].Admin, "--token="+c.adminToken, "--timeout", "1m", "--yes")...)
}

// operate carries out a step that concerns the cluster.
func (c *cluster) operate(ctx context.Context, s step) (err error) {
	switch s.verb {
	case "kill":
		c.nodes[slices.Index(nodeNames, s.who)].Kill()
	case "drain":
		_, err = c.control(ctx, "node", "drain", s.who)
	case "backup":
		_, err = c.control(ctx, "cluster", "backup", "backup")
	case "restore":
		_, err = c.control(ctx, "cluster", "restore", "backup", "--replace")
	}
	return err
}

func (c *cluster) stop() {
	for _, n := range c.nodes {
		n.Close()
	}
	_ = os.RemoveAll(c.imctl.Dir) // a leftover in the temporary folder must not fail the run
}
