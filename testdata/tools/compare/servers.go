package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/nats-io/nats.go"
)

const serverCount = 3

// Server i listens at these ports plus i, on loopback.
const (
	clientPort = 19400
	socketPort = 19410
	routePort  = 19420
	mqttPort   = 19430
)

// The routes are encrypted, as imroute's always are. JetStream syncs each write, as imroute does.
const serverConfig = `
server_name: s%[1]d
listen: "127.0.0.1:%[2]d"
websocket: {listen: "127.0.0.1:%[3]d", no_tls: true}
cluster: {
	name: compare
	listen: "127.0.0.1:%[4]d"
	routes: ["nats://127.0.0.1:%[5]d", "nats://127.0.0.1:%[6]d"]
	tls: {cert_file: "route.pem", key_file: "route.key", ca_file: "route.pem"}
}
jetstream: {enabled: %[7]t, store_dir: "store%[1]d", sync_interval: always}
`

const mqttConfig = `mqtt: {listen: "127.0.0.1:%d", stream_replicas: 3}`

// servers is a cluster of NATS servers with the connections to them, or one Mosquitto.
type servers struct {
	dir       string
	transport string
	mqtt      bool // NATS also listens for MQTT
	processes []*exec.Cmd
	conns     []*nats.Conn
}

// start leaves what it has started to stop, also after an error.
func (s *servers) start(jetStream bool) error {
	binary, err := natsServer()
	if err != nil {
		return err
	}
	if s.dir, err = os.MkdirTemp("", "compare-"); err != nil {
		return err
	}
	if err := writeCertificate(filepath.Join(s.dir, "route")); err != nil {
		return err
	}
	for i := range serverCount {
		name := fmt.Sprint(i, ".conf")
		next, last := routePort+(i+1)%serverCount, routePort+(i+2)%serverCount
		config := fmt.Appendf(nil, serverConfig, i, clientPort+i, socketPort+i, routePort+i, next, last, jetStream)
		if s.mqtt {
			config = fmt.Appendf(config, mqttConfig, mqttPort+i)
		}
		if err := os.WriteFile(filepath.Join(s.dir, name), config, 0o600); err != nil {
			return err
		}
		cmd := exec.Command(binary, "--config", name)
		cmd.Dir = s.dir
		if err := cmd.Start(); err != nil {
			return err
		}
		s.processes = append(s.processes, cmd)
	}
	return nil
}

func (s *servers) stop() {
	for _, c := range s.conns {
		c.Close()
	}
	for _, p := range s.processes {
		_ = p.Process.Kill()
		_ = p.Wait() // it was killed
	}
	_ = os.RemoveAll(s.dir)
}

func (s *servers) connect(server int) (c *nats.Conn, err error) {
	url := fmt.Sprint("nats://127.0.0.1:", clientPort+server)
	if s.transport == "ws" {
		url = fmt.Sprint("ws://127.0.0.1:", socketPort+server)
	}
	err = eventually(func() error {
		c, err = nats.Connect(url, nats.NoReconnect())
		return err
	})
	if err == nil {
		s.conns = append(s.conns, c)
	}
	return c, err
}

// eventually repeats a step that fails while the cluster is forming.
func eventually(step func() error) error {
	deadline := time.Now().Add(30 * time.Second)
	for {
		err := step()
		if err == nil || time.Now().After(deadline) {
			return err
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// writeCertificate writes a self-signed certificate for loopback to path.pem, and its key to path.key.
func writeCertificate(path string) error {
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		IsCA: true, BasicConstraintsValid: true,
	}
	template.Subject.CommonName = "compare"
	cert, certErr := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, keyErr := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(certErr, keyErr); err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(path+".pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600),
		os.WriteFile(path+".key", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600),
	)
}
