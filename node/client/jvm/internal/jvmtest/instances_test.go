//go:build linux

package jvmtest

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
)

// instance is one process of the example.
type instance struct {
	addr   string
	log    string // the file with its output
	cmd    *exec.Cmd
	exited chan struct{}
}

func startInstance(t *testing.T, jar, keyFile string, nodes ...*faults.Node) *instance {
	t.Helper()
	return startApp(t, java("-Xmx1g", "-jar", jar), keyFile, nodes...)
}

func startApp(t testing.TB, command []string, keyFile string, nodes ...*faults.Node) *instance {
	t.Helper()
	var urls []string
	for _, n := range nodes {
		urls = append(urls, url(n))
	}
	return startAppAt(t, ports.Free(t), command, keyFile, urls...)
}

func startAppAt(t testing.TB, addr string, command []string, keyFile string, urls ...string) *instance {
	t.Helper()
	i := &instance{addr: addr, log: filepath.Join(t.TempDir(), "log"), exited: make(chan struct{})}
	host, port, _ := strings.Cut(i.addr, ":")
	command = append(command, "--server.address="+host, "--server.port="+port,
		"--imroute.urls="+strings.Join(urls, ","), "--imroute.key-file="+keyFile,
		"--management.endpoint.health.show-details=always")
	log, err := os.Create(i.log)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	i.cmd = exec.Command(command[0], command[1:]...)
	i.cmd.Stdout, i.cmd.Stderr = log, log
	if err := i.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(i.exited)
		_ = i.cmd.Wait() // the test ends it with a signal
	}()
	t.Cleanup(func() {
		i.stop(t, syscall.SIGKILL)
		if text := read(t, log.Name()); t.Failed() {
			t.Logf("instance %s:\n%s", i.addr, text[max(0, len(text)-4000):])
		}
	})
	return i
}

func (i *instance) stop(t testing.TB, signal os.Signal) {
	t.Helper()
	_ = i.cmd.Process.Signal(signal) // it may have exited
	select {
	case <-i.exited:
	case <-time.After(wait.Patience):
		t.Errorf("instance %s does not stop", i.addr)
	}
}

// await repeats a request until its answer has the wanted text, and returns that answer.
func (i *instance) await(t testing.TB, path, want string) (text string) {
	t.Helper()
	client := &http.Client{Timeout: wait.Patience, Transport: &http.Transport{DisableKeepAlives: true}}
	wait.For(t, path, func() error {
		answer, err := client.Get("http://" + i.addr + path)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		if err != nil || !strings.Contains(string(body), want) {
			return fmt.Errorf("%s, want %s: %v", body, want, err)
		}
		text = string(body)
		return nil
	})
	return text
}

func (i *instance) awaitHealth(t *testing.T) {
	t.Helper()
	i.await(t, "/actuator/health/imroute", `"status":"UP"`)
}

// crowd is the users of the example, behind a balancer.
type crowd struct {
	ctx       context.Context
	users     sync.WaitGroup
	dials     chan struct{} // limits the handshakes at once
	connected atomic.Int64
	sending   sync.RWMutex // senders share it, and the test takes it to pause them

	mu           sync.Mutex
	instances    []*instance
	acknowledged []string
	received     map[string]int
}

func (c *crowd) serveBy(instances ...*instance) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.instances = instances
}

// stay keeps a user connected until the test ends. talk returns when its socket has failed.
func (c *crowd) stay(name string, number int, talk func(*websocket.Conn)) {
	client := &http.Client{Transport: &http.Transport{}}
	for c.ctx.Err() == nil {
		c.dials <- struct{}{}
		c.mu.Lock()
		addr := c.instances[number%len(c.instances)].addr
		c.mu.Unlock()
		conn, _, err := websocket.Dial(c.ctx, "ws://"+addr+"/chat/"+name, &websocket.DialOptions{HTTPClient: client})
		<-c.dials
		if err == nil {
			c.connected.Add(1)
			talk(conn)
			c.connected.Add(-1)
			_ = conn.CloseNow()
		}
	}
}

func (c *crowd) listen(conn *websocket.Conn) {
	for {
		_, line, err := conn.Read(c.ctx)
		if err != nil {
			return
		}
		_, text, _ := strings.Cut(string(line), ": ")
		c.mu.Lock()
		c.received[text]++
		c.mu.Unlock()
	}
}

func (c *crowd) withoutSenders(do func()) {
	c.sending.Lock()
	defer c.sending.Unlock()
	do()
}

var lastText atomic.Int64

// send reports whether a new message to that user was acknowledged.
func (c *crowd) send(conn *websocket.Conn, user int) (bool, error) {
	c.sending.RLock()
	defer c.sending.RUnlock()
	text := fmt.Sprintf("m%d-to-u%d", lastText.Add(1), user)
	if err := conn.Write(c.ctx, websocket.MessageText, fmt.Appendf(nil, "u%d %s", user, text)); err != nil {
		return false, err
	}
	_, outcome, err := conn.Read(c.ctx)
	if err != nil || string(outcome) != "* delivered" {
		return false, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acknowledged = append(c.acknowledged, text)
	return true, nil
}

// keepSending writes to random users, first to those that the present round has not reached.
func (c *crowd) keepSending(reached []atomic.Int64, round *atomic.Int64, random *rand.Rand) func(*websocket.Conn) {
	return func(conn *websocket.Conn) {
		for {
			now, user := round.Load(), random.IntN(len(reached))
			for skipped := 0; skipped < len(reached) && reached[user].Load() == now; skipped++ {
				user = (user + 1) % len(reached)
			}
			delivered, err := c.send(conn, user)
			if err != nil {
				return
			}
			if delivered {
				reached[user].Store(now)
			}
		}
	}
}

func TestThreeInstances(t *testing.T) {
	needsBuild(t)
	const senders = 24
	users := 3 * 200
	if os.Getenv("IMROUTE_RELEASE_CHECK") != "" {
		users = 3 * 2000
	}
	began := time.Now()
	timings := faults.DefaultTimings()
	timings.Quiet = time.Minute
	cluster, keyFile := startCluster(t, 3, timings)
	jar, nodes := jvm+"/example/target/chat.jar", cluster.Nodes
	var apps []*instance
	for _, n := range nodes {
		apps = append(apps, startInstance(t, jar, keyFile, n))
	}
	for _, app := range apps {
		app.awaitHealth(t)
	}
	apps[0].await(t, "/send?from=1001&to=1002", "offline")
	apps[1].await(t, "/login?clientId=1002", "1002 is logged in")
	apps[0].await(t, "/send?from=1001&to=1002", "delivered")

	ctx, cancel := context.WithCancel(t.Context())
	c := &crowd{ctx: ctx, dials: make(chan struct{}, 32), instances: apps, received: map[string]int{}}
	defer c.users.Wait()
	defer cancel()
	reached, round := make([]atomic.Int64, users), &atomic.Int64{}
	reachAll := func(when string) {
		t.Helper()
		now, next := round.Add(1), 0
		wait.For(t, "a message to each user "+when, func() error {
			for ; next < users; next++ {
				if reached[next].Load() != now {
					return fmt.Errorf("u%d got none", next)
				}
			}
			return nil
		})
		t.Logf("all users were reached %s, after %v", when, time.Since(began).Round(time.Second))
	}
	for i := range users {
		c.users.Go(func() { c.stay(fmt.Sprint("u", i), i, c.listen) })
	}
	wait.Until(t, "all sockets", func() bool { return c.connected.Load() == int64(users) })
	for i := range senders {
		talk := c.keepSending(reached, round, rand.New(rand.NewPCG(cluster.Seed, uint64(i))))
		c.users.Go(func() { c.stay(fmt.Sprint("s", i), i, talk) })
	}
	reachAll("at first")

	nodes[0].Kill(t)
	reachAll("after the death of a node")

	c.serveBy(apps[0], apps[2])
	apps[1].stop(t, syscall.SIGKILL)
	reachAll("after the death of an instance")

	var deployed *instance
	c.withoutSenders(func() { // they would take most of the processor time that its start needs
		deployed = startInstance(t, jar, keyFile, nodes[1:]...)
		deployed.awaitHealth(t)
	})
	reachAll("before a deployment")
	c.serveBy(deployed)
	apps[2].stop(t, syscall.SIGTERM)
	reachAll("after a deployment")
	c.check(t)
}

func (c *crowd) check(t *testing.T) {
	c.mu.Lock()
	acknowledged := c.acknowledged
	c.mu.Unlock()
	next := 0
	wait.For(t, "each acknowledged message", func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		for ; next < len(acknowledged); next++ {
			if c.received[acknowledged[next]] == 0 {
				return fmt.Errorf("%s is lost", acknowledged[next])
			}
		}
		return nil
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, text := range acknowledged {
		if c.received[text] != 1 {
			t.Errorf("%s came %d times", text, c.received[text])
		}
	}
	t.Logf("%d of %d messages were acknowledged", len(acknowledged), lastText.Load())
}
