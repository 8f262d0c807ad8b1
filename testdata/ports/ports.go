// Package ports reserves loopback addresses for programs that a test starts later, or restarts.
//
// Each address lies in a block of ports. A listener on another port of the block keeps all other
// tests out, also those of other processes.
package ports

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
)

// The range is below the kernel's ports for outgoing connections. It is above those of the releases'
// tests, and above the fixed ports of the stories in testdata/script.
const (
	lowest = 28_000
	blocks = 950

	guardOffset    = 1
	announceOffset = 4 // a node that discovers others also listens this far above its mesh
	blockSize      = announceOffset + 1
)

// Free returns an address for TCP and UDP, which is reserved until the test ends.
func Free(t testing.TB) string {
	t.Helper()
	addr, release, err := Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return addr
}

// Reserve is Free for callers without a testing.TB.
func Reserve() (addr string, release func(), err error) {
	for _, block := range rand.Perm(blocks) {
		port := lowest + block*blockSize
		if release, err = reserve(port); err == nil {
			return loopback(port), release, nil
		}
	}
	return "", nil, fmt.Errorf("no free port: %w", err)
}

func reserve(port int) (release func(), err error) {
	guard, err := net.Listen("tcp", loopback(port+guardOffset))
	if err != nil {
		return nil, err
	}
	release = func() { _ = guard.Close() }
	for _, p := range []int{port, port + announceOffset} {
		if err := probe(p); err != nil {
			release()
			return nil, err
		}
	}
	return release, nil
}

// probe fails if some program uses the port.
func probe(port int) error {
	tcp, err := net.Listen("tcp", loopback(port))
	if err != nil {
		return err
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", loopback(port))
	if err != nil {
		return err
	}
	return udp.Close()
}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }
