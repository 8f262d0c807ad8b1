package ports

import (
	"net"
	"net/netip"
	"testing"
)

func TestReservedPortIsNotGivenAgain(t *testing.T) {
	addr := Free(t)
	if release, err := reserve(int(netip.MustParseAddrPort(addr).Port())); err == nil {
		release()
		t.Errorf("%s was reserved twice", addr)
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	_ = l.Close()
}
