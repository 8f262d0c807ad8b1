package conformance

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
)

// TestRealClients runs each client with its default settings, in both versions. All tell the same
// story across two nodes: every QoS, a retained message, a persistent session, a will, and in 5.0 a
// message's properties.
func TestRealClients(t *testing.T) {
	tier.Long(t, "runs other programs")
	t.Parallel()
	c := startCluster(t, nil)
	for name, story := range map[string]func(*rig){
		"Mosquitto with odd texts": oddTextsStory,
		"Mosquitto":                mosquittoStory, "Paho for Go": pahoStory, "Paho for Python": pythonStory, "MQTT.js": javaScriptStory,
	} {
		for _, v := range versions {
			t.Run(name+"/"+v.String(), func(t *testing.T) { story(newRig(t, c, v)) })
		}
	}
}

// command prepares a program, or skips the test if it is missing.
func (r *rig) command(program string, args ...string) *exec.Cmd {
	if _, err := exec.LookPath(program); err != nil {
		r.Skipf("%s is not installed", program)
	}
	ctx, cancel := context.WithTimeout(r.Context(), 4*mqtttest.Timeout)
	r.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.WaitDelay = time.Second
	return cmd
}

func (r *rig) output(cmd *exec.Cmd) string {
	r.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out))
}

// scripted runs a script over both transports. Its arguments are the protocol level, a prefix for
// ids and topics, and the URLs of the two nodes.
func (r *rig) scripted(prepare func(args ...string) *exec.Cmd) {
	level := fmt.Sprint(byte(r.v))
	tcp := prepare(level, r.prefix+"tcp", "mqtt://"+r.tcp[first], "mqtt://"+r.tcp[second])
	same(r, "over TCP", r.output(tcp), "ok")
	ws := prepare(level, r.prefix+"ws", "ws://"+r.ws[first]+"/mqtt", "ws://"+r.ws[second]+"/mqtt")
	same(r, "over WebSocket", r.output(ws), "ok")
}

func pythonStory(r *rig) {
	const python = "/usr/bin/python3" // Debian's, which sees Debian's packages
	if r.command(python, "-c", "import paho.mqtt").Run() != nil {
		r.Skip("python3-paho-mqtt is not installed")
	}
	r.scripted(func(args ...string) *exec.Cmd {
		return r.command(python, append([]string{"-W", "ignore", "testdata/story.py"}, args...)...)
	})
}

func javaScriptStory(r *rig) {
	modules, err := filepath.Abs("../../../../../testdata/tools/jslint/node_modules")
	if err != nil {
		r.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(modules, "mqtt")); err != nil {
		r.Skip("the npm package mqtt is not installed")
	}
	r.scripted(func(args ...string) *exec.Cmd {
		cmd := r.command("node", append([]string{"testdata/story.mjs"}, args...)...)
		cmd.Env = append(os.Environ(), "NODE_PATH="+modules)
		return cmd
	})
}

// mosquitto prepares mosquitto_pub or mosquitto_sub. Spaces separate the arguments, and TOPIC stands
// for the rig's prefix.
func (r *rig) mosquitto(program string, node int, args string) *exec.Cmd {
	host, port, _ := net.SplitHostPort(r.tcp[node])
	version := "mqttv311"
	if r.v == packet.V5 {
		version = "mqttv5"
	}
	args = fmt.Sprintf("-h %s -p %s -V %s %s", host, port, version, strings.ReplaceAll(args, "TOPIC", r.prefix))
	cmd := r.command(program, strings.Fields(args)...)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+r.TempDir()) // without the user's default options
	return cmd
}

func mosquittoStory(r *rig) {
	pub := func(args string) { same(r, "mosquitto_pub", r.output(r.mosquitto("mosquitto_pub", first, args)), "") }
	sub := func(node int, args string) string { return r.output(r.mosquitto("mosquitto_sub", node, args)) }

	watcher := r.subscriber(r.clean(), "live", 2)
	for qos := range byte(3) {
		pub(fmt.Sprint("-t TOPIC/live -m hello -q ", qos))
		same(r, "QoS", r.take(watcher, "live", "hello").QoS, qos)
	}

	pub("-t TOPIC/state -m on -q 1 -r")
	same(r, "retained", sub(second, "-t TOPIC/+ -C 1 -F %p,%r"), "on,1")

	const session = "-c -i TOPICphone -t TOPIC/inbox/# -q 2"
	sub(second, session+" -E")
	pub("-t TOPIC/inbox/a -m one -q 1")
	pub("-t TOPIC/inbox/b -m two -q 2")
	same(r, "queued", sub(first, session+" -C 2 -F %p,%q"), "one,1\ntwo,2")

	if r.v == packet.V5 {
		pub("-t TOPIC/request -m x -q 1 -r -D publish response-topic reply -D publish user-property unit C")
		same(r, "properties", sub(second, "-t TOPIC/request -C 1 -F %R,%P"), "reply,unit:C")
	}

	doomed := r.mosquitto("mosquitto_sub", first, "-t TOPIC/state --will-topic TOPIC/live --will-payload gone")
	out, err := doomed.StdoutPipe()
	if err == nil {
		err = doomed.Start()
	}
	if err != nil {
		r.Fatal(err)
	}
	_, err = out.Read(make([]byte, 1)) // the retained message shows that it is connected
	_ = doomed.Process.Kill()
	_ = doomed.Wait() // it was killed
	same(r, "reading from mosquitto_sub", err, nil)
	r.take(watcher, "live", "gone")
}
