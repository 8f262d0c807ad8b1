package faults

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"imroute/node/client"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/passwd"
)

// cpuGroup makes a cgroup with a quota, as a container has. It lies below this process's own group, whose
// limits still apply. The processes in it must have ended before the test's cleanup reaches it.
func cpuGroup(t testing.TB, cores float64) (dir string) {
	// The high weight keeps the clients' process from taking the quota away.
	root, own, quota, weight := "/sys/fs/cgroup", `(?m)^0::(.*)`, "cpu.max", "cpu.weight"
	if _, err := os.Stat(root + "/cpu"); err == nil { // version 1
		root, own, quota, weight = root+"/cpu", `[:,]cpu(?:,\w+)*:(.*)`, "cpu.cfs_quota_us", "cpu.shares"
	}
	groups, _ := os.ReadFile("/proc/self/cgroup")
	found := regexp.MustCompile(own).FindSubmatch(groups)
	if found == nil {
		t.Skip("needs cgroups")
	}
	dir, err := os.MkdirTemp(root+string(found[1]), "imroute-test-")
	if err == nil {
		t.Cleanup(func() { _ = os.Remove(dir) })
		const period = 100_000 // µs
		err = errors.Join(writeNumber(dir, quota, int(cores*period)), writeNumber(dir, weight, 10_000))
	}
	if err != nil {
		t.Skip("needs the right to make a cgroup with a CPU quota:", err)
	}
	return dir
}

func writeNumber(dir, file string, n int) error {
	return os.WriteFile(filepath.Join(dir, file), fmt.Append(nil, n), 0o600)
}

func (c *crowd) limitCPU(t testing.TB, n *Node) {
	if err := writeNumber(c.cgroups[n.Index], "cgroup.procs", n.run.Cmd.Process.Pid); err != nil {
		t.Fatal(err)
	}
}

// crowd is a cluster with default timings, and many clients of all kinds.
type crowd struct {
	*Cluster
	cgroups   []string    // of each node
	trust     *tls.Config // nil: the listeners are plain
	slowdown  float64     // see measureSlowdown
	members   []*crowdMember
	connected atomic.Int64
	devices   sync.WaitGroup
}

func (c *crowd) scaled(d time.Duration) time.Duration {
	return time.Duration(float64(d) * c.slowdown)
}

type crowdMember struct {
	id     string
	sdk    *client.Client // nil: an MQTT device
	at     atomic.Pointer[string]
	losses atomic.Int64 // of connections
}

const (
	crowdPassword = "a password"
	crowdUsers    = 300 // in the password file
)

func startCrowd(t testing.TB, nodes int, slowdown float64, encrypted bool) *crowd {
	c, dir := &crowd{slowdown: slowdown}, t.TempDir()
	for range nodes {
		c.cgroups = append(c.cgroups, cpuGroup(t, crowdCores))
	}
	save := func(name string, text []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	hash, err := passwd.New(passwd.PBKDF2, crowdPassword)
	if err != nil {
		t.Fatal(err)
	}
	var passwords []byte
	for i := range crowdUsers {
		passwords = fmt.Appendf(passwords, "user%d:%s\n", i, hash)
	}
	args := []string{"--journal=", "--mqtt-password-file", save("passwords", passwords)}
	if encrypted {
		text := rsaCertificate(t)
		path := save("server.pem", text)
		args = append(args, "--client-cert", path, "--client-key", path)
		c.trust = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1"}
		c.trust.RootCAs.AppendCertsFromPEM(text)
	}
	c.Cluster = Start(t, Options{
		Nodes: nodes, Timings: DefaultTimings(), MQTT: true, Args: args,
		Env: []string{"GOMAXPROCS=2"}, // what Go chooses under a small quota
		prepare: func(c *Cluster, _ testing.TB) {
			for _, n := range c.Nodes {
				n.args = []string{"--advertise-mesh", n.mesh} // not through this process, which is busy with the clients
			}
		},
	})
	t.Cleanup(c.devices.Wait)
	return c
}

// rsaCertificate returns a certificate for loopback with its key. RSA makes handshakes expensive.
func rsaCertificate(t testing.TB) []byte {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return append(text, pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})...)
}

// connect adds clients, a few at a time. Half are MQTT devices, and half use the SDK over TCP or WebSocket.
func (c *crowd) connect(t testing.TB, count int) {
	var dials errgroup.Group
	dials.SetLimit(32)
	for i := range count {
		m := &crowdMember{id: fmt.Sprint("member", i)}
		c.members = append(c.members, m)
		if i%2 == 0 {
			c.devices.Go(func() { c.runDevice(t.Context(), m, i) })
		} else {
			dials.Go(func() error { return c.dialSDK(t, m, i) })
		}
	}
	if err := dials.Wait(); err != nil {
		t.Fatal(err)
	}
	c.awaitAll(t, startWait)
}

func (c *crowd) awaitAll(t testing.TB, limit time.Duration) {
	t.Helper()
	began := time.Now()
	c.Await(t, "all clients", c.scaled(limit), func(context.Context) error {
		if n := int(c.connected.Load()); n < len(c.members) {
			return fmt.Errorf("%d of %d are connected", n, len(c.members))
		}
		return nil
	})
	t.Logf("all %d are connected after %.1f s", len(c.members), time.Since(began).Seconds())
}

// note records the node that m is connected to; nil: none.
func (c *crowd) note(m *crowdMember, node *string) {
	if m.at.Swap(node) != nil {
		c.connected.Add(-1)
		m.losses.Add(1)
	}
	if node != nil {
		c.connected.Add(1)
	}
}

func (c *crowd) dialSDK(t testing.TB, m *crowdMember, i int) error {
	cfg := client.Config{Client: m.id, TLS: c.trust, Sync: new(client.Sync), OnMessage: func(client.Message) {}}
	tcp, ws := "", "ws://"
	if c.trust != nil {
		tcp, ws = "tls://", "wss://"
	}
	for k := range c.Nodes {
		if n := c.Nodes[(i+k)%len(c.Nodes)]; i%4 == 1 {
			cfg.Addrs = append(cfg.Addrs, tcp+n.ClientTCP)
		} else {
			cfg.Addrs = append(cfg.Addrs, ws+n.ClientWS)
		}
	}
	cfg.OnState = func(s client.State) {
		if s.Kind == client.Connected {
			c.note(m, &s.Node)
		} else {
			c.note(m, nil)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), startWait)
	defer cancel()
	var err error
	if m.sdk, err = client.Dial(ctx, cfg); err != nil {
		return err
	}
	c.devices.Go(func() {
		<-t.Context().Done()
		_ = m.sdk.Close(t.Context())
	})
	return nil
}

// runDevice keeps a persistent session with a will. It tries the next node every scaled second,
// and never backs off.
func (c *crowd) runDevice(ctx context.Context, m *crowdMember, i int) {
	hello := deviceHello(m.id, i/2%crowdUsers)
	hello.CleanStart = false
	hello.Will = &packet.Will{Topic: "state/" + m.id, Payload: []byte("gone"), QoS: 1, Retain: true}
	subscribe := &packet.Subscribe{PacketID: 1, Subscriptions: []packet.Subscription{{Filter: "orders/" + m.id, QoS: 1}}}
	for ; ctx.Err() == nil; i++ {
		n, retry := c.Nodes[i%len(c.Nodes)], time.Now().Add(c.scaled(time.Second))
		if conn, in := c.logInDevice(n, hello); conn != nil {
			stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
			_, err := conn.Write(subscribe.Append(nil, hello.Version))
			for err == nil {
				if _, err = packet.Read(in, hello.Version, packet.FromServer, 1<<20); err == nil {
					c.note(m, &n.Name) // nothing but the SUBACK arrives
				}
			}
			c.note(m, nil)
			stop()
			_ = conn.Close()
		}
		clock.Sleep(ctx, time.Until(retry))
	}
}

func deviceHello(id string, user int) *packet.Connect {
	return &packet.Connect{
		Version: packet.V311, ClientID: id, CleanStart: true,
		UserName: packet.Some(fmt.Sprint("user", user)), Password: []byte(crowdPassword),
	}
}

// logInDevice returns nil unless the node accepts the login within a scaled second. Devices speak TLS 1.2.
func (c *crowd) logInDevice(n *Node, hello *packet.Connect) (net.Conn, *bufio.Reader) {
	dialer := net.Dialer{Deadline: time.Now().Add(c.scaled(time.Second))}
	conn, err := dialer.Dial("tcp", n.MQTT)
	if err != nil {
		return nil, nil
	}
	if c.trust != nil {
		old := c.trust.Clone()
		old.MaxVersion = tls.VersionTLS12
		conn = tls.Client(conn, old)
	}
	_ = conn.SetDeadline(dialer.Deadline)
	_, _ = conn.Write(hello.Append(nil, hello.Version)) // the read fails too
	in := bufio.NewReader(conn)
	p, _ := packet.Read(in, hello.Version, packet.FromServer, 1<<20)
	if ack, ok := p.(*packet.Connack); !ok || ack.Reason != packet.Success {
		_ = conn.Close()
		return nil, nil
	}
	_ = conn.SetDeadline(time.Time{})
	return conn, in
}
