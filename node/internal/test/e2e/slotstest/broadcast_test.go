//go:build linux

package slotstest

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/sys/unix"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
)

var broadcastSockets = flag.Int("sockets", 2000, "WebSockets of each app in BenchmarkBroadcast")

const (
	root = "../../../../.."

	broadcastsPerTurn        = 40
	warmTurns, measuredTurns = 4, 5
)

var broadcastText = strings.Repeat("text", 256)

// BenchmarkBroadcast compares an app's processor time for a message of 1 KiB to all its sockets with that of the
// same app on Redis pub/sub. The Redis side reads its subscription without a library, and acknowledges nothing.
// Run it with -benchtime 1x, after "make tools".
func BenchmarkBroadcast(b *testing.B) {
	b.Run("node", func(b *testing.B) { compareWithRedis(b, nodeApp(b, "broadcast.mjs")) })
	b.Run("spring", func(b *testing.B) { compareWithRedis(b, springApp(b)) })
}

func compareWithRedis(b *testing.B, command []string) {
	ours, peer := onImroute(b, command), onRedis(b, command)
	for range warmTurns {
		ours.turn()
		peer.turn()
	}
	ours.brokerBytes.Store(0)
	var ratios, times []float64
	for range measuredTurns {
		took := ours.turn().Seconds()
		ratios, times = append(ratios, took/peer.turn().Seconds()), append(times, 1000*took/broadcastsPerTurn)
	}
	slices.Sort(ratios)
	slices.Sort(times)
	b.ReportMetric(times[measuredTurns/2], "cpu-ms/broadcast")
	b.ReportMetric(ratios[measuredTurns/2], "cpu/redis")
	b.ReportMetric(float64(ours.brokerBytes.Load())/measuredTurns/broadcastsPerTurn/float64(*broadcastSockets), "bytes/member")
}

func nodeApp(b *testing.B, script string) []string {
	dir := b.TempDir()
	run(b, "testdata", "cp", script, dir)
	sdk := filepath.Join(dir, "node_modules", "imroute")
	check(b, os.MkdirAll(sdk, 0o700))
	run(b, root, "cp", "-R", "node/web/imroute.js", "node/web/holder", "node/web/sdk", sdk)
	run(b, root, "cp", "-R", "testdata/tools/jslint/node_modules/ws", filepath.Dir(sdk))
	check(b, os.WriteFile(sdk+"/package.json", []byte(`{"type":"module","exports":{"./holder":"./holder/index.js"}}`), 0o600))
	return []string{"node", filepath.Join(dir, script)}
}

// springApp compiles the app with the libraries of the starter's example.
func springApp(b *testing.B) []string {
	jvm, err := filepath.Abs(root + "/node/client/jvm")
	check(b, err)
	dir := b.TempDir()
	classPath := dir + ":" + dir + "/BOOT-INF/lib/*"
	run(b, jvm, "mvn", "-q", "-B", "-Dmaven.test.skip", "-pl", "example", "-am", "package")
	run(b, dir, "jar", "xf", jvm+"/example/target/chat.jar", "BOOT-INF/lib")
	run(b, ".", "javac", "-cp", classPath, "-d", dir, "testdata/Broadcast.java")
	return []string{"java", "-cp", classPath, "bench.Broadcast"}
}

// app is a process with its users' sockets.
type app struct {
	b           *testing.B
	pid         int
	sockets     []*websocket.Conn
	publish     func()
	brokerBytes atomic.Int64 // in both directions
}

func onImroute(b *testing.B, command []string) *app {
	n := testcluster.Start(b, 1, func(cfg *node.Config) { cfg.Idle = 10 * time.Minute }).Nodes[0]
	a := startApp(b, command, "imroute", n.Addrs().ClientWS)
	sender := connect(b, n, login(0, "sender"))
	m := wire.Frame{Type: wire.TypeSend, Kind: wire.ToGroup, To: "lobby", Ack: wire.AckClient, Payload: []byte(broadcastText)}
	a.publish = func() { // like PUBLISH, it does not wait for the app
		check(b, sender.conn.SetDeadline(time.Now().Add(wait.Patience)))
		if m.ID++; m.ID > 1 {
			sender.expect(0, wire.TypeResult, wire.Delivered)
		}
		sender.send(&m)
	}
	return a
}

func onRedis(b *testing.B, command []string) *app {
	addr := ports.Free(b)
	start(b, "redis-server", "--bind", "127.0.0.1", "--port", portOf(addr), "--save", "", "--dir", b.TempDir())
	var conn net.Conn
	wait.For(b, "Redis", func() (err error) {
		conn, err = net.Dial("tcp", addr)
		return err
	})
	b.Cleanup(func() { _ = conn.Close() })
	a, replies := startApp(b, command, "redis", addr), bufio.NewScanner(conn)
	a.publish = func() {
		wait.Until(b, "a subscriber", func() bool {
			_, err := fmt.Fprintf(conn, "PUBLISH lobby %s\r\n", broadcastText)
			return err == nil && replies.Scan() && replies.Text() == ":1"
		})
	}
	return a
}

func startApp(b *testing.B, command []string, broker, brokerAddr string) *app {
	a, addr := &app{b: b, sockets: make([]*websocket.Conn, *broadcastSockets)}, ports.Free(b)
	a.pid = start(b, slices.Concat(command, []string{broker, portOf(a.relayTo(brokerAddr)), portOf(addr)})...)
	for i := range a.sockets {
		wait.For(b, "the app on "+broker, func() (err error) {
			a.sockets[i], _, err = websocket.Dial(b.Context(), "ws://"+addr+"/chat", nil)
			return err
		})
		b.Cleanup(func() { _ = a.sockets[i].CloseNow() })
	}
	a.expect("ready")
	return a
}

// relayTo returns an address that leads to the broker, and counts the bytes.
func (a *app) relayTo(broker string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(a.b, err)
	a.b.Cleanup(func() { _ = l.Close() })
	forward := func(to, from net.Conn) {
		_, _ = io.Copy(to, io.TeeReader(from, byteCounter{&a.brokerBytes}))
		_ = to.Close()
	}
	go func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			if far, err := net.Dial("tcp", broker); err == nil {
				go forward(near, far)
				go forward(far, near)
			}
		}
	}()
	return l.Addr().String()
}

type byteCounter struct{ total *atomic.Int64 }

func (c byteCounter) Write(b []byte) (int, error) {
	c.total.Add(int64(len(b)))
	return len(b), nil
}

// turn returns the processor time that the app takes for some broadcasts, one at a time.
func (a *app) turn() time.Duration {
	before := a.processorTime()
	for range broadcastsPerTurn {
		a.publish()
		a.expect(broadcastText)
	}
	return a.processorTime() - before
}

func (a *app) expect(want string) {
	ctx, cancel := context.WithTimeout(a.b.Context(), wait.Patience)
	defer cancel()
	for _, ws := range a.sockets {
		if _, got, err := ws.Read(ctx); err != nil || string(got) != want {
			a.b.Fatalf("a socket got %.20q, %v", got, err)
		}
	}
}

// processorTime reads the clock that clock_getcpuclockid(3) returns for the process.
func (a *app) processorTime() time.Duration {
	var t unix.Timespec
	check(a.b, unix.ClockGettime(int32(^a.pid<<3|2), &t))
	return time.Duration(t.Nano())
}

// start runs a program until the benchmark ends.
func start(b *testing.B, command ...string) (pid int) {
	cmd := exec.CommandContext(b.Context(), command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	check(b, cmd.Start())
	b.Cleanup(func() { _ = cmd.Wait() })
	return cmd.Process.Pid
}

func run(b *testing.B, dir string, command ...string) {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), command[0], command[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		b.Fatalf("%s: %v\n%s", command[0], err, out)
	}
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func portOf(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }
