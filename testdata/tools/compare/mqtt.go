package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// Mosquitto queues as much as a run has in flight, and sends small packets at once, as imroute does.
const mosquittoConfig = `
listener %s %s
allow_anonymous true
max_queued_messages 100000
set_tcp_nodelay true
log_dest none
`

// mqttTable has the same load generator on both sides.
func mqttTable() table {
	return rateTable("mqtt", func() []rateRow {
		single, broker := shared(clusterOf(1)), shared(mosquitto)
		oneNode := func(args string) rateRow {
			return rateRow{benchName(args + " --nodes 1"), benchSide(single, args), "Mosquitto", benchSide(broker, args)}
		}
		threeNodes := func(args string, ours func(*rig) (target, error)) rateRow {
			return rateRow{benchName(args), benchSide(shared(ours), args), "NATS", benchSide(shared(mqttNATS), args)}
		}
		return []rateRow{
			oneNode("mqtt --window 1"),
			oneNode("mqtt --pattern fan-out --window 1"),
			oneNode("mqtt --clients 100 --window 64"),
			threeNodes("mqtt --clients 100 --window 64", clusterOf(serverCount)),
			threeNodes("mqtt --clients 20 --qos 1 --persistent --warm 500ms", builtIn.target),
		}
	}, natsVersion, mosquittoVersion)
}

func mosquittoVersion() (string, error) {
	help, err := exec.Command("mosquitto", "-h").Output() // it exits with an error after its help
	if line, _, found := strings.Cut(string(help), "\n"); found {
		return strings.Replace(line, "mosquitto version", "Mosquitto", 1), nil
	}
	return "", fmt.Errorf(`mosquitto: %w ("make tools" installs it)`, err)
}

func mosquitto(r *rig) (target, error) {
	dir, err := r.folder()
	if err != nil {
		return target{}, err
	}
	addr, config := freeAddr(), filepath.Join(dir, "mosquitto.conf")
	host, port, _ := net.SplitHostPort(addr)
	if err := os.WriteFile(config, fmt.Appendf(nil, mosquittoConfig, port, host), 0o600); err != nil {
		return target{}, err
	}
	if err := r.run(exec.Command("mosquitto", "-c", config), os.Kill); err != nil {
		return target{}, err
	}
	return target{mqtt: []string{addr}, pids: r.servers, servers: r.servers}, eventually(func() error { return tryMQTT(addr) })
}

func tryMQTT(addr string) error {
	const connect, accepted = "\x10\x0c\x00\x04MQTT\x04\x02\x00\x00\x00\x00", "\x20\x02\x00\x00"
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
	if _, err := io.WriteString(conn, connect); err != nil {
		return err
	}
	answer := make([]byte, len(accepted))
	if _, err := io.ReadFull(conn, answer); err != nil {
		return err
	}
	if !bytes.Equal(answer, []byte(accepted)) {
		return fmt.Errorf("%s answered CONNECT with %x", addr, answer)
	}
	return nil
}
