package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const serverCount = 3

// The routes are encrypted, as imroute's always are. JetStream syncs each write, as imroute does.
const serverConfig = `
server_name: s%[1]d
listen: %[2]q
websocket: {listen: %[3]q, no_tls: true}
cluster: {
	name: compare
	listen: %[4]q
	routes: ["nats://%[5]s", "nats://%[6]s"]
	tls: {cert_file: "route.pem", key_file: "route.key", ca_file: "route.pem"}
}
jetstream: {enabled: %[7]t, store_dir: "store%[1]d", sync_interval: always}
`

const mqttConfig = `mqtt: {listen: %q, stream_replicas: 3}`

// natsServer builds the server when a row first needs it, and returns its path.
var natsServer = sync.OnceValues(func() (string, error) { return firstLine("go", "tool", "-n", "nats-server") })

func natsVersion() (string, error) {
	server, err := natsServer()
	if err != nil {
		return "", err
	}
	line, err := firstLine(server, "--version")
	return strings.Replace(line, "nats-server: v", "NATS ", 1), err
}

type natsOptions struct{ jetStream, mqtt bool }

func plainNATS(r *rig) (target, error) { return r.nats(natsOptions{}) }

// jetStreamNATS returns when JetStream answers.
func jetStreamNATS(r *rig) (target, error) {
	t, err := r.nats(natsOptions{jetStream: true})
	if err != nil {
		return t, err
	}
	clients := t.natsClients("tcp")
	defer clients.close()
	conn, err := clients.connect(0)
	if err != nil {
		return t, err
	}
	js, err := jetstream.New(conn)
	if err != nil {
		return t, err
	}
	return t, eventually(func() error {
		_, err := js.AccountInfo(context.Background()) // it has a time-out of its own
		return err
	})
}

// mqttNATS returns when each server accepts an MQTT client.
func mqttNATS(r *rig) (target, error) {
	t, err := r.nats(natsOptions{jetStream: true, mqtt: true})
	for i := 0; i < len(t.mqtt) && err == nil; i++ {
		err = eventually(func() error { return tryMQTT(t.mqtt[i]) })
	}
	return t, err
}

func (r *rig) nats(o natsOptions) (t target, err error) {
	binary, err := natsServer()
	if err != nil {
		return t, err
	}
	dir, err := r.folder()
	if err != nil {
		return t, err
	}
	if err := writeCertificate(filepath.Join(dir, "route")); err != nil {
		return t, err
	}
	routes := [serverCount]string{freeAddr(), freeAddr(), freeAddr()}
	for i, route := range routes {
		t.tcp, t.ws = append(t.tcp, freeAddr()), append(t.ws, freeAddr())
		config := fmt.Appendf(nil, serverConfig, i, t.tcp[i], t.ws[i], route, routes[(i+1)%serverCount], routes[(i+2)%serverCount], o.jetStream)
		if o.mqtt {
			t.mqtt = append(t.mqtt, freeAddr())
			config = fmt.Appendf(config, mqttConfig, t.mqtt[i])
		}
		name := fmt.Sprint(i, ".conf")
		if err := os.WriteFile(filepath.Join(dir, name), config, 0o600); err != nil {
			return t, err
		}
		cmd := exec.Command(binary, "--config", name, "--log", fmt.Sprint(i, ".log"))
		cmd.Dir = dir
		if err := r.run(cmd, os.Kill); err != nil {
			return t, err
		}
		t.pids = append(t.pids, fmt.Sprint(cmd.Process.Pid))
	}
	t.servers = t.pids
	return t, nil
}

// natsClients are connections to a cluster of NATS.
type natsClients struct {
	scheme string
	addrs  []string
	conns  []*nats.Conn
}

func (t target) natsClients(transport string) *natsClients {
	if transport == "ws" {
		return &natsClients{scheme: "ws://", addrs: t.ws}
	}
	return &natsClients{scheme: "nats://", addrs: t.tcp}
}

func (c *natsClients) connect(server int) (conn *nats.Conn, err error) {
	err = eventually(func() error {
		conn, err = nats.Connect(c.scheme+c.addrs[server], nats.NoReconnect())
		return err
	})
	if err == nil {
		c.conns = append(c.conns, conn)
	}
	return conn, err
}

func (c *natsClients) close() {
	for _, conn := range c.conns {
		conn.Close()
	}
}
