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
		if release, err = reserve(port+guardOffset, port, port+announceOffset); err == nil {
			return loopback(port), release, nil
		}
	}
	return "", nil, fmt.Errorf("no free port: %w", err)
}

// A range has the ports of one "imctl dev" with up to four nodes, which use the last digits 0 to 4. The
// ranges lie below the fixed ports of the stories.
const (
	lowestRange = 12_000
	ranges      = 100
	rangeSize   = 40

	rangeGuardOffset = 9
)

// Base returns a value for "imctl dev --port-base", whose ports are reserved until the test ends.
func Base(t testing.TB) int {
	t.Helper()
	var err error
	for _, i := range rand.Perm(ranges) {
		base := lowestRange + i*rangeSize
		var used []int
		for port := base; port < base+rangeSize; port++ {
			if port != base+rangeGuardOffset {
				used = append(used, port)
			}
		}
		var release func()
		if release, err = reserve(base+rangeGuardOffset, used...); err == nil {
			t.Cleanup(release)
			return base
		}
	}
	t.Fatal("no free ports:", err)
	return 0
}

// reserve listens at the port guardPort, and checks that the others are free.
func reserve(guardPort int, others ...int) (release func(), err error) {
	guard, err := net.Listen("tcp", loopback(guardPort))
	if err != nil {
		return nil, err
	}
	release = func() { _ = guard.Close() }
	for _, p := range others {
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
