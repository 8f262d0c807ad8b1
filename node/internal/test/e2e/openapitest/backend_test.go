package openapitest

import (
	"bufio"
	"context"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
)

// useBackEnd runs a program of testdata/openapi. The program
//
//   - serves each webhook at the path of its operation id, and first prints its address;
//   - streams a message from bot to bob at IMROUTE_URL, edits it, reacts to it, checks the answers, and
//     prints "called";
//   - prints a line for each event;
//   - refuses the login of eve, joins of staff and all reactions, turns messages into upper case, and
//     names one friend;
//   - exits when its input ends.
func useBackEnd(t *testing.T, dir string, command ...string) {
	hooks, setBackEnd := laterWebhooks(t)
	cluster := testcluster.Start(t, 2, func(cfg *node.Config) {
		cfg.Dev = false
		cfg.Hooks.Timeout = 30 * time.Second // the longest
		cfg.Webhook = node.Webhook{
			Secret: "a secret of this test", Events: []string{"connected", "kept", "change"},
			URL: hooks + "/onEvents", LoginURL: hooks + "/onLogin", FriendsURL: hooks + "/onFriends",
			MessageURL: hooks + "/onMessage", JoinURL: hooks + "/onJoin",
		}
	})
	key, err := cluster.Admin.CreateAPIKey(t.Context(), admin.APIKeyRequest{Scopes: []string{"admin"}})
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "IMROUTE_URL="+laterAPI(t, cluster.Nodes[0].Addrs().Admin), "IMROUTE_KEY="+key.Key)
	backEnd := start(t, cmd)

	setBackEnd(backEnd.await("127.0.0.1:"))
	backEnd.await("called")
	askHooks(t, cluster)
	for _, event := range []string{"connected ann", "kept bob HELLO", "change edit", "change react", "pinned"} {
		backEnd.await("event " + event)
	}
}

// askHooks does what makes the nodes ask each hook, and checks that its answer takes effect.
func askHooks(t *testing.T, cluster *testcluster.Cluster) {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	dial := func(user string) (*client.Client, error) {
		token, err := cluster.Admin.ClientToken(ctx, wire.ClientID{ID: user}, time.Hour, auth.Lists{})
		if err != nil {
			t.Fatal(err)
		}
		return client.Dial(ctx, client.Config{Addrs: []string{cluster.Nodes[1].Addrs().ClientTCP}, Client: user, Token: token.Token})
	}
	refused := func(err error, why string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("got %v, want the refusal %q", err, why)
		}
	}

	_, err := dial("eve")
	refused(err, "not eve")
	ann, err := dial("ann")
	if err != nil {
		t.Fatal(err)
	}
	defer ann.Close(ctx)

	refused(ann.Join(ctx, "staff"), "staff only")
	if err := ann.Join(ctx, "lobby"); err != nil {
		t.Error(err)
	}

	bob := client.ToUser("bob")
	sent, err := ann.SendTo(ctx, bob, []byte("hello"), client.Keep(), client.WithTimeout(wire.MaxTimeout))
	if err != nil {
		t.Fatal(err)
	}
	refused(ann.React(ctx, bob, sent.Seq, "👎"), "no 👎")

	var friend string
	wait.For(t, "the presence of ann's friend", func() error {
		watching, stop := context.WithCancel(ctx)
		defer stop()
		err := ann.WatchFriends(watching, func(p client.Presence) {
			friend = p.Client
			stop()
		})
		if friend == "" {
			return err
		}
		return nil
	})
	if friend != "friend-of-ann" {
		t.Errorf("ann's friend is %q", friend)
	}
}

// program is a running back end.
type program struct {
	t      *testing.T
	exited chan struct{}

	mu    sync.Mutex
	lines []string // of its standard output
}

// start runs cmd until the test ends, and fails the test if it exits with an error.
func start(t *testing.T, cmd *exec.Cmd) *program {
	t.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := &program{t: t, exited: make(chan struct{})}
	go func() {
		defer close(p.exited)
		for lines := bufio.NewScanner(stdout); lines.Scan(); {
			p.mu.Lock()
			p.lines = append(p.lines, lines.Text())
			p.mu.Unlock()
		}
	}()
	t.Cleanup(func() {
		_ = stdin.Close() // the program may have exited
		kill := time.AfterFunc(wait.Patience, func() { _ = cmd.Process.Kill() })
		defer kill.Stop()
		<-p.exited
		if err := cmd.Wait(); err != nil || t.Failed() {
			t.Errorf("the back end ended with %v, and printed:\n%s\n%s", err, strings.Join(p.lines, "\n"), &stderr)
		}
	})
	return p
}

// await returns the first line of the output that has the prefix.
func (p *program) await(prefix string) (line string) {
	p.t.Helper()
	wait.Until(p.t, "the line "+prefix, func() bool {
		select {
		case <-p.exited:
			p.t.Fatalf("the back end exited while the test waited for the line %s", prefix)
		default:
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		i := slices.IndexFunc(p.lines, func(l string) bool { return strings.HasPrefix(l, prefix) })
		if i >= 0 {
			line = p.lines[i]
		}
		return i >= 0
	})
	return line
}
