package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// The types of MQTT packets.
const (
	mqttConnect    = 1
	mqttConnack    = 2
	mqttPublish    = 3
	mqttPuback     = 4
	mqttSubscribe  = 8
	mqttSuback     = 9
	mqttPingreq    = 12
	mqttPingresp   = 13
	mqttDisconnect = 14
)

type sessionKind string

const (
	clean      sessionKind = "clean"
	persistent sessionKind = "persistent"
)

var errRefused = errors.New("a subscription was refused")

// device is a client of MQTT 3.1.1 with QoS 1, for one goroutine. Its packets leave with the next
// await, so the caller decides how many travel together.
type device struct {
	conn     net.Conn
	in       *bufio.Reader
	out      []byte
	packetID uint16
	arrived  [16]int // by type: packets that no await has claimed yet
}

func connectDevice(n node, id string, kind sessionKind) (*device, error) {
	conn, err := net.DialTimeout("tcp", n.mqtt, patience)
	if err != nil {
		return nil, err
	}
	_ = conn.(*net.TCPConn).SetLinger(0) // closed connections would use up the ports
	d := &device{conn: conn, in: bufio.NewReader(conn)}
	var flags byte
	if kind == clean {
		flags = 2
	}
	d.queue(mqttConnect<<4, appendText(append(appendText(nil, "MQTT"), 4, flags, 0, 0), id))
	if err := d.await(mqttConnack, 1); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return d, nil
}

// withDevice connects a new device, and returns the milliseconds that step then takes.
func withDevice(n node, kind sessionKind, step func(*device) error) (float64, error) {
	d, err := connectDevice(n, fresh(), kind)
	if err != nil {
		return 0, err
	}
	defer d.leave()
	return millis(func() error { return step(d) })
}

func appendText(b []byte, text string) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(text))), text...)
}

func (d *device) appendID(b []byte) []byte {
	d.packetID = d.packetID%0xffff + 1
	return binary.BigEndian.AppendUint16(b, d.packetID)
}

func (d *device) queue(first byte, body []byte) {
	d.out = binary.AppendUvarint(append(d.out, first), uint64(len(body)))
	d.out = append(d.out, body...)
}

func (d *device) queueSubscribe(filters ...string) {
	body := d.appendID(nil)
	for _, filter := range filters {
		body = append(appendText(body, filter), 1)
	}
	d.queue(mqttSubscribe<<4|2, body)
}

func (d *device) queuePublish(topic string, retain bool) {
	first := byte(mqttPublish<<4 | 2)
	if retain {
		first |= 1
	}
	d.queue(first, append(d.appendID(appendText(nil, topic)), "21.5"...))
}

func (d *device) subscribe(filter string) error {
	d.queueSubscribe(filter)
	return d.await(mqttSuback, 1)
}

func (d *device) publish(topic string) error {
	d.queuePublish(topic, false)
	return d.await(mqttPuback, 1)
}

// await sends what is queued, and reads until that many packets of a type have arrived.
func (d *device) await(kind, packets int) error {
	_ = d.conn.SetDeadline(time.Now().Add(patience))
	for {
		if len(d.out) > 0 {
			if _, err := d.conn.Write(d.out); err != nil {
				return err
			}
			d.out = d.out[:0]
		}
		if d.arrived[kind] >= packets {
			d.arrived[kind] -= packets
			return nil
		}
		if err := d.read(); err != nil {
			return fmt.Errorf("waiting for an MQTT packet of type %d: %w", kind, err)
		}
	}
}

func (d *device) read() error {
	first, err := d.in.ReadByte()
	if err != nil {
		return err
	}
	size, err := binary.ReadUvarint(d.in)
	if err != nil {
		return err
	}
	if size > 1<<16 {
		return fmt.Errorf("a packet of %d bytes", size)
	}
	body := make([]byte, size)
	if _, err := io.ReadFull(d.in, body); err != nil {
		return err
	}
	kind := first >> 4
	d.arrived[kind]++
	switch {
	case kind == mqttConnack && body[1] != 0:
		return fmt.Errorf("CONNACK with code %d", body[1])
	case kind == mqttSuback && bytes.IndexByte(body[2:], 0x80) >= 0:
		return errRefused
	case kind == mqttPublish && first&6 != 0:
		afterTopic := body[2+binary.BigEndian.Uint16(body):]
		d.queue(mqttPuback<<4, afterTopic[:2])
	}
	return nil
}

// leave returns when the node has closed the connection.
func (d *device) leave() {
	d.queue(mqttDisconnect<<4, nil)
	_ = d.await(mqttDisconnect, 1) // no such packet comes
	_ = d.conn.Close()
}
