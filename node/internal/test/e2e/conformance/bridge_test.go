package conformance

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const bridgeConfig = `
listener %d 127.0.0.1
allow_anonymous true
connection edge
address %s
topic %s both 1
`

// TestMosquittoBridge lets a Mosquitto with its default settings bridge to a node.
func TestMosquittoBridge(t *testing.T) {
	tier.Long(t, "runs other programs")
	t.Parallel()
	r := newRig(t, startCluster(t, nil), packet.V311)
	r.retain("ready", "yes", 1)
	cloud := r.subscriber(r.clean(), "news", 1)
	edge := mqtttest.Over(t, r.startBridge(), packet.V311)
	edge.Login(r.clean())
	edge.Subscribe(r.topic("#"), 1)
	r.take(edge, "ready", "yes")

	edge.Publish(r.topic("news"), "up", 1)
	r.take(cloud, "news", "up")
	r.take(edge, "news", "up")
	r.retain("state", "down", 1)
	r.take(edge, "state", "down") // and no echo before it

	edge.Subscribe(r.topic("state"), 1)
	same(r, "retained at the edge", r.take(edge, "state", "down").Retain, true)
}

// startBridge runs Mosquitto until the test ends, and returns a connection to it.
func (r *rig) startBridge() net.Conn {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		r.Fatal(err)
	}
	_ = free.Close()
	config := filepath.Join(r.TempDir(), "mosquitto.conf")
	text := fmt.Appendf(nil, bridgeConfig, free.Addr().(*net.TCPAddr).Port, r.tcp[first], r.topic("#"))
	if err := os.WriteFile(config, text, 0o600); err != nil {
		r.Fatal(err)
	}
	broker := r.command("mosquitto", "-c", config)
	if err := broker.Start(); err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() {
		_ = broker.Process.Kill()
		_ = broker.Wait() // it was killed
	})
	var conn net.Conn
	wait.For(r, "Mosquitto", func() (err error) {
		conn, err = net.Dial("tcp", free.Addr().String())
		return err
	})
	return conn
}
