package mqttclienttest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"imroute/node/internal/mqtt/packet"
)

// program prepares one of Mosquitto's programs, or skips the test.
func program(t *testing.T, name string, args ...string) *exec.Cmd {
	if _, err := exec.LookPath(name); err != nil {
		t.Skipf("%s is not installed", name)
	}
	return exec.CommandContext(patient(t), name, args...)
}

func (l *listening) mosquittoClients(t *testing.T) {
	run := func(name string, port int, args ...string) string {
		t.Helper()
		host, number, _ := net.SplitHostPort(l.addr(port))
		out, err := program(t, name, append(args, "-h", host, "-p", number, "-V", "mqttv31")...).CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v: %s", name, err, out)
		}
		return strings.TrimSpace(string(out))
	}
	token := string(l.withToken(t, hello("reader"), "").Password)
	cert, key := l.ca.files(t, "writer")
	run("mosquitto_pub", idPort, "--cafile", l.ca.file, "--cert", cert, "--key", key, "-t", "level", "-m", "7", "-q", "2", "-r")
	expect(t, "message", run("mosquitto_sub", plainPort, "-u", "u", "-P", token, "-t", "level", "-q", "2", "-C", "1"), "7")
	health := run("mosquitto_sub", tlsPort, "--cafile", l.ca.file, "-u", "u", "-P", token, "-t", "$SYS/#", "-C", "1", "-v")
	expect(t, health, strings.HasPrefix(health, "$SYS/broker/version imroute version "), true)
}

// The bridge's own broker needs a listener, or it would take port 1883.
const bridgeConfig = `
listener 0 %s
connection edge
address %s
remote_clientid %s
remote_username u
remote_password %s
bridge_protocol_version %s
topic $SYS/broker/version out 1 "" %[3]s/
`

// startBridge runs a Mosquitto that sends its version to ID/$SYS/broker/version. kill ends it without a goodbye.
func (l *listening) startBridge(t *testing.T, h packet.Connect, version string) (kill func()) {
	dir := must(os.MkdirTemp("", "bridge"))(t) // the path of a socket must be short
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	config := filepath.Join(dir, "conf")
	text := fmt.Appendf(nil, bridgeConfig, filepath.Join(dir, "socket"), l.addr(plainPort), h.ClientID, h.Password, version)
	if os.Getuid() == 0 { // or it becomes a user that cannot write there
		text = append([]byte("user root\n"), text...)
	}
	if err := os.WriteFile(config, text, 0o600); err != nil {
		t.Fatal(err)
	}
	broker := program(t, "mosquitto", "-c", config)
	if err := broker.Start(); err != nil {
		t.Fatal(err)
	}
	kill = func() {
		_ = broker.Process.Kill()
		_ = broker.Wait() // it was killed
	}
	t.Cleanup(kill)
	return kill
}

func (l *listening) bridges(t *testing.T) {
	watcher := l.login(t, plainPort, l.withToken(t, hello("watcher"), "bridged"))
	for _, version := range []string{"mqttv31", "mqttv311", "mqttv50"} {
		state := "$SYS/broker/connection/" + version + "/state"
		watcher.Subscribe(state, 1)
		kill := l.startBridge(t, l.withToken(t, hello(version), "bridged"), version)
		watcher.Take(state, "1")
		kill()
		watcher.Take(state, "0")
		watcher.Subscribe(state, 1)
		expect(t, "retained", watcher.Take(state, "0").Retain, true)
	}

	// A bridge that may not tell its state works without.
	watcher.Subscribe("$SYS/broker/connection/confined/state", 1)
	watcher.Subscribe("confined/#", 0)
	l.startBridge(t, l.withToken(t, hello("confined"), "bridged", "topic:confined/#"), "mqttv311")
	expect(t, "topic", watcher.Receive().Topic, "confined/$SYS/broker/version")
}
