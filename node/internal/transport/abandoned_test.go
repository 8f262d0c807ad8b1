package transport

import (
	"net"
	"runtime"
	"testing"

	"imroute/node/internal/base/netconn"
	"imroute/testdata/kit/wait"
)

var openings = map[string]bool{
	"":                            true,
	"GET / HTTP/1.1\r\n\r\n":      true,
	"\x00\x00\x00\x05login":       true,
	"\x00\x00\x00\x05login\x00":   false,
	"\x10\x07connect":             true,
	"\x10\x07connect\x30\x03abc":  false,
	"PROXY UNKNOWN\r\n\x10\x01ab": false,
}

func TestOnlyAClientWithoutMessagesIsAbandoned(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows the end of a connection before its bytes are read")
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var plain Encryption
	for sent, want := range openings {
		client, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		server, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		if _, err := client.Write([]byte(sent)); err != nil || plain.Abandoned(server) {
			t.Errorf("%q: abandoned while the client waits: %v", sent, err)
		}
		_ = client.Close()
		wait.Until(t, "the end arrives", func() bool { return netconn.HungUp(server) })
		if got := plain.Abandoned(server); got != want {
			t.Errorf("%q: abandoned is %v", sent, got)
		}
		_ = server.Close()
	}
}

func FuzzOnlyOpens(f *testing.F) {
	for sent := range openings {
		f.Add([]byte(sent))
	}
	f.Fuzz(func(_ *testing.T, sent []byte) { onlyOpens(sent) })
}
