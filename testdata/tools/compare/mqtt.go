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
listener %d 127.0.0.1
allow_anonymous true
max_queued_messages 100000
set_tcp_nodelay true
log_dest none
`

// mqttRows have the same load generator on both sides. NATS has no shared subscriptions in MQTT.
func mqttRows() (rows []row) {
	const pairs, fanOut, shared = "mqtt --pattern pairs", "mqtt --pattern fan-out", "mqtt --pattern shared"
	for _, args := range []string{pairs, fanOut, shared} {
		// A flood rewards batching. Most devices have only one message in flight.
		for _, load := range []string{args, args + " --window 1"} {
			rows = append(rows, benchRow(load+" --nodes 1", "Mosquitto", mosquittoSide(load)))
		}
	}
	for _, args := range []string{pairs, fanOut, pairs + " --qos 1 --persistent --clients 100 --warm 1.5s"} {
		rows = append(rows, benchRow(args, "NATS", natsMQTTSide(args)))
	}
	const devices = "mqtt --clients 1000 --window 1"
	rows = append(rows, benchRow(devices, "one Mosquitto", mosquittoSide(devices)).in(setLone))
	const (
		lonePersistent = "mqtt --qos 1 --persistent --clients 1 --window 1 --warm 1.5s"
		loneStored     = "send --ack stored --pairs 1 --window 1 --warm 1.5s"
	)
	rows = append(rows, benchRow(lonePersistent, benchName(loneStored), benchSide(*imctl, loneStored)).in(setLone))
	const filters = pairs + " --clients 100 --filters "
	return append(rows, benchRow(filters+"100000", "1,000 filters", benchSide(*imctl, filters+"1000")))
}

func mosquittoSide(args string) side {
	return func() (result, error) {
		var s servers
		defer s.stop()
		if err := s.startMosquitto(); err != nil {
			return result{}, err
		}
		return s.benchMQTT(args)
	}
}

func natsMQTTSide(args string) side {
	return func() (result, error) {
		s := servers{mqtt: true}
		defer s.stop()
		if err := s.start(true); err != nil {
			return result{}, err
		}
		return s.benchMQTT(args)
	}
}

func (s *servers) startMosquitto() (err error) {
	if s.dir, err = os.MkdirTemp("", "compare-"); err != nil {
		return err
	}
	config := filepath.Join(s.dir, "mosquitto.conf")
	if err := os.WriteFile(config, fmt.Appendf(nil, mosquittoConfig, mqttPort), 0o600); err != nil {
		return err
	}
	cmd := exec.Command("mosquitto", "-c", config)
	if err := cmd.Start(); err != nil {
		return fmt.Errorf(`%w ("make tools" installs it)`, err)
	}
	s.processes = append(s.processes, cmd)
	return nil
}

// benchMQTT runs "imctl bench mqtt" against the servers, once each of them accepts a client.
func (s *servers) benchMQTT(args string) (result, error) {
	var addrs, pids []string
	for i, p := range s.processes {
		addr := fmt.Sprint("127.0.0.1:", mqttPort+i)
		if err := eventually(func() error { return tryMQTT(addr) }); err != nil {
			return result{}, err
		}
		addrs = append(addrs, addr)
		pids = append(pids, fmt.Sprint(p.Process.Pid))
	}
	return bench(*imctl, args+" --addr "+strings.Join(addrs, ",")+" --pids "+strings.Join(pids, ","))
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
