//go:build linux

package jvmtest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/wait"
)

// startStomp starts StompApp, without imroute if there are no nodes.
func startStomp(t testing.TB, java []string, keyFile string, nodes ...*faults.Node) *instance {
	t.Helper()
	property := "--imroute.stomp.enabled=true"
	if len(nodes) == 0 {
		property = "--imroute.enabled=false"
	}
	return startApp(t, append(java, "-Xmx1g", "-cp", classPath(t, "example"), "imroute.stomp.StompApp", property,
		"--spring.application.name=server", "--management.endpoints.web.exposure.include=health,metrics"), keyFile, nodes...)
}

func (i *instance) awaitMeter(t testing.TB, name string, value int) {
	t.Helper()
	i.await(t, "/actuator/metrics/imroute."+name, fmt.Sprintf(`"value":%d.0`, value))
}

func TestStomp(t *testing.T) {
	needsBuild(t)
	if _, err := os.Stat(root + "/testdata/tools/jslint/node_modules/@stomp/stompjs"); err != nil {
		t.Skip("stompjs is not installed: see make tools")
	}
	alone := startStomp(t, java(), "")
	alone.await(t, "/actuator/health", "UP")
	want := run(t, ".", "node", "testdata/stomp.mjs", "frames", alone.addr, alone.addr, alone.addr)
	alone.stop(t, syscall.SIGKILL)

	timings := faults.DefaultTimings()
	timings.Quiet = time.Minute
	cluster, keyFile := startCluster(t, 3, timings)
	var apps []*instance
	for _, n := range cluster.Nodes {
		apps = append(apps, startStomp(t, java(), keyFile, n))
	}
	for _, app := range apps {
		app.awaitMeter(t, "stomp.peers", 2)
	}
	if got := run(t, ".", "node", "testdata/stomp.mjs", "frames", apps[0].addr, apps[1].addr, apps[2].addr); got != want {
		t.Errorf("three instances write\n%s\nand one without imroute writes\n%s", got, want)
	}
	for i, copies := range []int{1, 5 + 3, 5 + 2} { // five for topics, and those for the instance's own users
		apps[i].awaitMeter(t, "stomp.received", copies)
	}

	check := streamStomp(t, apps)
	check("at first")
	cluster.Nodes[0].Kill(t)
	check("after the death of a node")
	cluster.Nodes[0].Start(t)
	cluster.Nodes[0].AwaitReady(t)
	cluster.Nodes[1].Stop(t)
	check("after a drain")
	for _, app := range apps {
		app.awaitMeter(t, "stomp.gaps", 0)
	}
}

// streamStomp starts clients that keep sending. check waits until all messages so far have arrived, once and in order.
func streamStomp(t *testing.T, apps []*instance) (check func(when string)) {
	cmd := exec.CommandContext(t.Context(), "node", "testdata/stomp.mjs", "stream", apps[0].addr, apps[1].addr, apps[2].addr)
	cmd.Stderr = t.Output()
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the context kills it
	lines := bufio.NewScanner(out)
	return func(when string) {
		t.Helper()
		if _, err := fmt.Fprintln(in, when); err != nil || !lines.Scan() {
			t.Fatalf("the clients fail %s", when)
		}
		t.Log(when, lines.Text())
	}
}

// BenchmarkStompTopic compares the processor time that an instance with 2,000 sessions takes for a message of 1 KiB to
// all of them: without imroute, as the sender, and as a receiver. The three take turns. Run it with -benchtime 1x.
func BenchmarkStompTopic(b *testing.B) {
	needsBuild(b)
	const sessions, messages, warmUp, rounds = 2000, 25, 4, 7
	cluster, keyFile := startCluster(b, 1, faults.PatientTimings())
	alone := startStomp(b, []string{"java"}, "")
	shared := startStomp(b, []string{"java"}, keyFile, cluster.Nodes...)
	other := startStomp(b, java(), keyFile, cluster.Nodes...)
	alone.await(b, "/actuator/health", "UP")
	shared.awaitMeter(b, "stomp.peers", 1)
	conns := map[*instance][]*websocket.Conn{}
	for range sessions {
		conns[alone] = append(conns[alone], subscribe(b, alone, ""))
		conns[shared] = append(conns[shared], subscribe(b, shared, ""))
	}
	cost := func(from, at *instance) float64 {
		before := at.cpuMillis(b)
		for range messages {
			from.await(b, "/publish?bytes=1024", "published")
			for _, conn := range conns[at] {
				exchange(b, conn, "", "MESSAGE")
			}
		}
		return (at.cpuMillis(b) - before) / messages
	}
	var base, sender, receiver []float64
	for range warmUp + rounds {
		base = append(base, cost(alone, alone))
		sender = append(sender, cost(shared, shared))
		receiver = append(receiver, cost(other, shared))
	}
	median := func(all []float64) float64 { return slices.Sorted(slices.Values(all[warmUp:]))[rounds/2] }
	b.ReportMetric(median(base), "alone-cpu-ms/msg")
	b.ReportMetric(median(sender)/median(base), "sender/alone")
	b.ReportMetric(median(receiver)/median(base), "receiver/alone")
}

func (i *instance) cpuMillis(b *testing.B) float64 {
	millis, err := strconv.ParseFloat(strings.TrimSpace(i.await(b, "/cpu", "")), 64)
	if err != nil {
		b.Fatal(err)
	}
	return millis
}

// subscribe opens a session, which is anonymous if user is empty.
func subscribe(b *testing.B, app *instance, user string) *websocket.Conn {
	conn, _, err := websocket.Dial(b.Context(), "ws://"+app.addr+"/ws", nil)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = conn.CloseNow() })
	head := "CONNECT\naccept-version:1.2"
	if user != "" {
		head += "\nlogin:" + user
	}
	exchange(b, conn, head+"\n\n\x00", "CONNECTED")
	exchange(b, conn, "SUBSCRIBE\nid:1\ndestination:/feed/news\n\n\x00SUBSCRIBE\nid:2\ndestination:/app/ready\n\n\x00", "MESSAGE")
	return conn
}

// exchange writes frames, if there are any, and reads one with the wanted command.
func exchange(b *testing.B, conn *websocket.Conn, frames, want string) {
	ctx, cancel := context.WithTimeout(b.Context(), wait.Patience)
	defer cancel()
	if frames != "" {
		if err := conn.Write(ctx, websocket.MessageText, []byte(frames)); err != nil {
			b.Fatal(err)
		}
	}
	if _, got, err := conn.Read(ctx); err != nil || !bytes.HasPrefix(got, []byte(want)) {
		b.Fatalf("%q, want %s: %v", got, want, err)
	}
}
