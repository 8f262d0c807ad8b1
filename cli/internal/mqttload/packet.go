package mqttload

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
)

// The first byte of each packet, without the flags of a PUBLISH.
const (
	connect    = 0x10
	connack    = 0x20
	publish    = 0x30
	puback     = 0x40
	pubrec     = 0x50
	pubrel     = 0x62
	pubcomp    = 0x70
	subscribe  = 0x82
	suback     = 0x90
	pingreq    = 0xC0
	pingresp   = 0xD0
	disconnect = 0xE0
)

// maxBody is above the largest payload of a run, and bounds what a broker can make a client hold.
const maxBody = 17 << 20

var errMalformed = errors.New("the broker sent a malformed packet")

// appendHeader appends a fixed header. MQTT encodes lengths as Go encodes a uvarint.
func appendHeader(dst []byte, first byte, length int) []byte {
	return binary.AppendUvarint(append(dst, first), uint64(length))
}

func appendString(dst []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(s))), s...)
}

func appendConnect(dst []byte, cfg Config) []byte {
	const level, cleanSession, hasPassword, hasUserName = 4, 0x02, 0x40, 0x80
	var flags byte
	if !cfg.Persistent {
		flags = cleanSession
	}
	fields := appendString(nil, cfg.ClientID)
	if cfg.UserName != "" || cfg.Password != "" {
		flags |= hasUserName | hasPassword
		fields = appendString(appendString(fields, cfg.UserName), cfg.Password)
	}
	body := append(appendString(nil, "MQTT"), level, flags)
	body = binary.BigEndian.AppendUint16(body, uint16(keepAlive.Seconds()))
	body = append(body, fields...)
	return append(appendHeader(dst, connect, len(body)), body...)
}

// appendSubscribe uses the packet identifier above those of publishes.
func appendSubscribe(dst []byte, qos byte, filters []string) []byte {
	body := binary.BigEndian.AppendUint16(nil, lastPublishID+1)
	for _, filter := range filters {
		body = append(appendString(body, filter), qos)
	}
	return append(appendHeader(dst, subscribe, len(body)), body...)
}

func appendPublish(dst []byte, topic string, payload []byte, qos byte, id uint16) []byte {
	length := 2 + len(topic) + len(payload)
	if qos > 0 {
		length += 2
	}
	dst = appendHeader(dst, publish|qos<<1, length)
	dst = appendString(dst, topic)
	if qos > 0 {
		dst = binary.BigEndian.AppendUint16(dst, id)
	}
	return append(dst, payload...)
}

// readPacket reads the next packet. Its body overwrites buf.
func readPacket(in *bufio.Reader, buf []byte) (first byte, body []byte, err error) {
	if first, err = in.ReadByte(); err != nil {
		return 0, nil, err
	}
	length, err := binary.ReadUvarint(in)
	if err != nil {
		return 0, nil, err
	}
	if length > maxBody {
		return 0, nil, fmt.Errorf("the broker announced a packet of %d bytes", length)
	}
	body = slices.Grow(buf[:0], int(length))[:length]
	_, err = io.ReadFull(in, body)
	return first, body, err
}

// splitPublish returns the packet identifier of a PUBLISH, which is empty for QoS 0, and its payload.
func splitPublish(qos byte, body []byte) (id, payload []byte, err error) {
	if len(body) < 2 || qos > 2 {
		return nil, nil, errMalformed
	}
	idAt := 2 + int(binary.BigEndian.Uint16(body))
	payloadAt := idAt + 2*int(min(qos, 1))
	if payloadAt > len(body) {
		return nil, nil, errMalformed
	}
	return body[idAt:payloadAt], body[payloadAt:], nil
}

// checkConnack returns an error unless the packet accepts the connection.
func checkConnack(first byte, body []byte) error {
	refusals := []string{
		1: "unacceptable protocol version", 2: "identifier rejected", 3: "server unavailable",
		4: "bad user name or password", 5: "not authorized",
	}
	switch {
	case first != connack || len(body) != 2 || int(body[1]) >= len(refusals):
		return errors.New("the answer is no CONNACK of MQTT 3.1.1")
	case body[1] != 0:
		return fmt.Errorf("the broker refused the connection: %s", refusals[body[1]])
	}
	return nil
}
