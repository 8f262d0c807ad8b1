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
	cmd             *exec.Cmd
	exited          chan struct{}
}

func startCluster(ctx context.Context, imctl string, lease time.Duration) (*cluster, error) {
	dir, err := os.MkdirTemp("", "imroute-scenarios-")
	if err != nil {
		return nil, err
	}
	c := &cluster{imctl: imctl, dir: dir, secret: []byte(rand.Text() + rand.Text())}
	if err := c.start(ctx, lease); err != nil {
		err = fmt.Errorf("starting a cluster: %w%s", err, c.logs())
		c.stop()
		return nil, err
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
	n1, err := c.startNode("n1", "--bootstrap", "--lease", lease.String(), "--quiet", (2 * lease).String(), "--heartbeat", "200ms", "--election", "200ms")
	if err != nil {
		return err
	}
	if err := c.retry(ctx, func() error { return c.probe(ctx, n1) }); err != nil {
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
	if _, err := c.startNode("n2", "--join", n1.mesh, "--token="+plain(created["token"]), "--non-voter"); err != nil {
		return err
	}
	return c.retry(ctx, func() error { return errors.Join(c.probe(ctx, c.nodes[0]), c.probe(ctx, c.nodes[1])) })
}

func (c *cluster) file(name string) string { return filepath.Join(c.dir, name) }

func (c *cluster) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.imctl, args...)
	// Variables set flags of imctl, and could name the user's own cluster or database.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "IMROUTE_") || strings.HasPrefix(v, "IMCTL_") })
	cmd.Env = append(cmd.Env, "IMCTL_CONTEXT="+c.file("context.json"))
	endWithParent(cmd)
	return cmd
}

func (c *cluster) startNode(name string, flags ...string) (*node, error) {
	n := &node{name: name, exited: make(chan struct{})}
	var tcp string
	for _, addr := range []*string{&n.mesh, &n.ws, &n.admin, &tcp} {
		reserved, release, err := ports.Reserve()
		if err != nil {
			return nil, err
		}
		*addr, c.releases = reserved, append(c.releases, release)
	}
	log, err := os.Create(c.file(name + ".log"))
	if err != nil {
		return nil, err
	}
	defer log.Close() // the node has its own copy
	n.cmd = c.command(context.Background(), append([]string{
		"node", "start", "--name", name, "--data", c.file(name), "--no-context", "--client-keys", c.file("keys.json"),
		"--mesh", n.mesh, "--client", tcp, "--client-ws", n.ws, "--admin", n.admin, "--disk-timeout", "1m",
	}, flags...)...)
	n.cmd.Stdout, n.cmd.Stderr = log, log
	if err := n.cmd.Start(); err != nil {
		return nil, err
	}
	c.nodes = append(c.nodes, n)
	go func() {
		defer close(n.exited)
		_ = n.cmd.Wait() // its log has the reason
	}()
	return n, nil
}

// retry repeats attempt until it succeeds, a node exits, or ctx ends.
func (c *cluster) retry(ctx context.Context, attempt func() error) error {
	for {
		err := attempt()
		if err == nil {
			return nil
		}
		for _, n := range c.nodes {
			select {
			case <-n.exited:
				return fmt.Errorf("%s has exited", n.name)
			default:
			}
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(50 * time.Millisecond):
		}
	}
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
		c.nodes[slices.Index(nodeNames, s.who)].kill()
	case "drain":
		_, err = c.control(ctx, "node", "drain", s.who)
	case "backup":
		_, err = c.control(ctx, "cluster", "backup", c.file("backup"))
	case "restore":
		_, err = c.control(ctx, "cluster", "restore", c.file("backup"), "--replace")
	}
	return err
}

func (n *node) kill() {
	_ = n.cmd.Process.Kill() // it may have exited
	<-n.exited
}

// logs returns the end of each node's log.
func (c *cluster) logs() (text string) {
	const shown = 1500 // bytes
	for _, n := range c.nodes {
		log, _ := os.ReadFile(c.file(n.name + ".log")) // a missing log shows as empty
		text += fmt.Sprintf("\nlog of %s:\n%s", n.name, log[max(0, len(log)-shown):])
	}
	return text
}

func (c *cluster) stop() {
	for _, n := range c.nodes {
		n.kill()
	}
	for _, release := range c.releases {
		release()
	}
	_ = os.RemoveAll(c.dir) // a leftover in the temporary folder must not fail the run
}
