package scenario

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/coder/websocket"
	"github.com/golang-jwt/jwt/v5"

	"imroute/node/internal/testkit/child"
	"imroute/testdata/ports"
)

// Only n1 votes. So a busy machine causes no election, and n2 may die.
var nodeNames = []string{"n1", "n2"}

const (
	clusterStart = 3 * time.Minute
	longLease    = time.Minute     // it survives the pauses of a busy machine
	shortLease   = 6 * time.Second // for scenarios that wait for its end
)

// cluster is two processes of imctl that require login tokens.
type cluster struct {
	imctl    string
	dir      string
	secret   []byte // signs login tokens
	nodes    []*node
	releases []func() // of ports
}

type node struct {
	name            string
	mesh, ws, admin string
	*child.Process
}

func startCluster(ctx context.Context, imctl string, lease time.Duration) (*cluster, error) {
	dir, err := os.MkdirTemp("", "imroute-scenarios-")
	if err != nil {
		return nil, err
	}
	c := &cluster{imctl: imctl, dir: dir, secret: []byte(rand.Text() + rand.Text())}
	if err := c.start(ctx, lease); err != nil {
		for _, n := range c.nodes {
			err = fmt.Errorf("%w\n%s", err, n.Report())
		}
		c.stop()
		return nil, fmt.Errorf("starting a cluster: %w", err)
	}
	return c, nil
}

func (c *cluster) start(ctx context.Context, lease time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, clusterStart)
	defer cancel()
	keys := fmt.Appendf(nil, `[{"alg":"HS256","key":%q}]`, base64.StdEncoding.EncodeToString(c.secret))
	if err := os.WriteFile(c.file("keys.json"), keys, 0o600); err != nil {
		return err
	}
	n1, err := c.startNode(ctx, "n1", "--bootstrap", "--lease", lease.String(), "--quiet", (2 * lease).String(), "--heartbeat", "200ms", "--election", "200ms")
	if err != nil {
		return err
	}
	output, err := c.control(ctx, "cluster", "token", "create", "--output", "json")
	if err != nil {
		return err
	}
	created, err := decode(output)
	if err != nil {
		return err
	}
	_, err = c.startNode(ctx, "n2", "--join", n1.mesh, "--token="+plain(created["token"]), "--non-voter")
	return err
}

func (c *cluster) file(name string) string { return filepath.Join(c.dir, name) }

func (c *cluster) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.imctl, args...)
	// Variables set flags of imctl, and could name the user's own cluster or database.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "IMROUTE_") || strings.HasPrefix(v, "IMCTL_") })
	cmd.Env = append(cmd.Env, "IMCTL_CONTEXT="+c.file("context.json"))
	cmd.SysProcAttr = child.Attr()
	return cmd
}

func (c *cluster) startNode(ctx context.Context, name string, flags ...string) (n *node, err error) {
	n = &node{name: name}
	var tcp string
	for _, addr := range []*string{&n.mesh, &n.ws, &n.admin, &tcp} {
		reserved, release, err := ports.Reserve()
		if err != nil {
			return nil, err
		}
		*addr, c.releases = reserved, append(c.releases, release)
	}
	cmd := c.command(context.Background(), append([]string{
		"node", "start", "--name", name, "--data", c.file(name), "--no-context", "--client-keys", c.file("keys.json"),
		"--mesh", n.mesh, "--client", tcp, "--client-ws", n.ws, "--admin", n.admin, "--disk-timeout", "1m",
	}, flags...)...)
	if n.Process, err = child.Start(cmd, c.file(name+".log")); err != nil {
		return nil, err
	}
	c.nodes = append(c.nodes, n)
	return n, c.awaitReady(ctx)
}

// awaitReady waits until every node passes its probe, one exits, or ctx ends.
func (c *cluster) awaitReady(ctx context.Context) error {
	for _, n := range slices.Backward(c.nodes) { // the older ones pass only once the newest runs
		if err := n.Await(ctx, func() error { return c.probe(ctx, n) }); err != nil {
			return err
		}
	}
	return nil
}

// probe succeeds if the node admits a client, names all other nodes to it, and stores its message.
func (c *cluster) probe(ctx context.Context, n *node) error {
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
			return fmt.Errorf("%s is not ready: %s", n.name, answer)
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
func (c *cluster) control(ctx context.Context, args ...string) ([]byte, error) {
	flags := []string{"--addr", c.nodes[0].admin, "--token-file", c.file("n1/secrets/admin.token"), "--timeout", "1m", "--yes"}
	output, err := c.command(ctx, slices.Concat(args, flags)...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("imctl %s: %w: %s", strings.Join(args, " "), err, exit.Stderr)
	}
	return output, err
}

// operate carries out a step that concerns the cluster.
func (c *cluster) operate(ctx context.Context, s step) (err error) {
	switch s.verb {
	case "kill":
		c.nodes[slices.Index(nodeNames, s.who)].Kill()
	case "drain":
		_, err = c.control(ctx, "node", "drain", s.who)
	case "backup":
		_, err = c.control(ctx, "cluster", "backup", c.file("backup"))
	case "restore":
		_, err = c.control(ctx, "cluster", "restore", c.file("backup"), "--replace")
	}
	return err
}

func (c *cluster) stop() {
	for _, n := range c.nodes {
		n.Kill()
	}
	for _, release := range c.releases {
		release()
	}
	_ = os.RemoveAll(c.dir) // a leftover in the temporary folder must not fail the run
}
