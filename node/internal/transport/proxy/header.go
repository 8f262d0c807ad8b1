package proxy

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
)

// The PROXY protocol puts one header before the client's bytes. Version 1 is a line:
//
//	PROXY TCP4 source destination source-port destination-port CR LF
//
// Version 2 is binary:
//
//	signature, 12 bytes · version and command · family and protocol · length of the rest, 2 bytes
//	source · destination · source port · destination port · extensions
//
// github.com/pires/go-proxyproto would refuse two headers that are valid here: a line that arrives in
// pieces, and the command PROXY with an unspecified family.
const (
	signature1 = "PROXY "
	maxLine    = 107

	signature2   = "\r\n\r\n\x00\r\nQUIT\n"
	commandAt    = 12
	familyAt     = 13
	lengthAt     = 14
	addressesAt  = 16
	commandLocal = 0x20 // the proxy's own connection, such as a health check
	commandProxy = 0x21
	familyIPv4   = 1
	familyIPv6   = 2
	maxHeader    = 4 << 10
)

var errShort = errors.New("more bytes are needed")

// parseHeader reads the header at the start of b, and returns its size: 0 if there is none. The
// client is not valid if the header names none.
func parseHeader(b []byte) (client address, size int, err error) {
	begins := func(signature string) bool {
		n := min(len(b), len(signature))
		return string(b[:n]) == signature[:n]
	}
	switch {
	case begins(signature1):
		return parseLine(b)
	case begins(signature2):
		return parseBinary(b)
	}
	return address{}, 0, nil
}

func parseLine(b []byte) (address, int, error) {
	line, _, whole := bytes.Cut(b[:min(len(b), maxLine)], []byte("\r\n"))
	switch {
	case !whole && len(b) < maxLine:
		return address{}, 0, errShort
	case !whole:
		return address{}, 0, fmt.Errorf("the line is longer than %d bytes", maxLine)
	}
	size := len(line) + len("\r\n")
	words := strings.Split(string(line), " ")
	if words[1] == "UNKNOWN" {
		return address{}, size, nil
	}
	if len(words) == 6 && (words[1] == "TCP4" || words[1] == "TCP6") {
		ip, badIP := netip.ParseAddr(words[2])
		port, badPort := strconv.ParseUint(words[4], 10, 16)
		if badIP == nil && badPort == nil {
			return newAddress(ip, uint16(port)), size, nil
		}
	}
	return address{}, 0, fmt.Errorf("%q: want TCP4 or TCP6, two addresses and two ports", line)
}

func parseBinary(b []byte) (address, int, error) {
	if len(b) < addressesAt {
		return address{}, 0, errShort
	}
	size := addressesAt + int(binary.BigEndian.Uint16(b[lengthAt:]))
	switch command := b[commandAt]; {
	case command != commandLocal && command != commandProxy:
		return address{}, 0, fmt.Errorf("unknown version or command %#x", command)
	case size > maxHeader:
		return address{}, 0, fmt.Errorf("%d bytes: the limit is %d", size, maxHeader)
	case len(b) < size:
		return address{}, 0, errShort
	case command == commandLocal:
		return address{}, size, nil
	}
	var ipSize int
	switch b[familyAt] >> 4 {
	case familyIPv4:
		ipSize = 4
	case familyIPv6:
		ipSize = 16
	default:
		return address{}, size, nil
	}
	addresses := b[addressesAt:size]
	if len(addresses) < 2*ipSize+4 {
		return address{}, 0, errors.New("it ends inside its addresses")
	}
	ip, _ := netip.AddrFromSlice(addresses[:ipSize]) // the size is right
	return newAddress(ip, binary.BigEndian.Uint16(addresses[2*ipSize:])), size, nil
}
