package proxy

import (
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/iotest"
)

// headers maps what a proxy sends first to the client's address. Empty: the proxy's own.
var headers = map[string]string{
	"": "",
	"PROXY TCP4 203.0.113.7 10.0.0.1 4000 443\r\n":               "203.0.113.7:4000",
	"PROXY TCP6 2001:db8::7 2001:db8::1 4000 443\r\n":            "[2001:db8::7]:4000",
	"PROXY TCP6 ::ffff:203.0.113.7 ::ffff:10.0.0.1 4000 443\r\n": "203.0.113.7:4000",
	"PROXY UNKNOWN\r\n":             "",
	signature2 + "\x20\x00\x00\x00": "",
	signature2 + "\x21\x00\x00\x00": "",
	signature2 + "\x21\x11\x00\x0c\xcb\x00\x71\x07\x0a\x00\x00\x01\x0f\xa0\x01\xbb":                              "203.0.113.7:4000",
	signature2 + "\x21\x21\x01\x24\x20\x01" + strings.Repeat("\x00", 30) + "\x0f\xa0" + strings.Repeat("x", 258): "[2001::]:4000",
}

// reading is a connection that only reads.
type reading struct {
	net.Conn
	io.Reader
}

func (r reading) Read(b []byte) (int, error) { return r.Reader.Read(b) }

func fromProxy(r io.Reader) *Conn {
	c := &Conn{Conn: reading{Reader: r}}
	peer, _ := parseAddress("10.0.0.9:1")
	c.remote.Store(&peer)
	return c
}

func TestHeaders(t *testing.T) {
	for header, want := range headers {
		if want == "" {
			want = "10.0.0.9:1"
		}
		for _, rest := range []string{"PROPFIND / HTTP/1.1\r\n", "\x00\x00\x00\x02\x08\xa0", "\r\nGET / HTTP/1.1\r\n"} {
			for _, r := range []io.Reader{strings.NewReader(header + rest), iotest.OneByteReader(strings.NewReader(header + rest))} {
				c := fromProxy(r)
				got, err := io.ReadAll(c)
				if err != nil || string(got) != rest || c.RemoteAddr().String() != want {
					t.Errorf("%q: %q from %s, %v", header, got, c.RemoteAddr(), err)
				}
			}
		}
	}
}

func TestWrongHeaders(t *testing.T) {
	for _, header := range []string{
		"PROXY TCP4 example.com 10.0.0.1 4000 443\r\n", "PROXY TCP4 10.0.0.1\r\n", "PROXY \r\n", "PROXY " + strings.Repeat("x", 200),
		signature2 + "\x31\x11\x00\x00", signature2 + "\x21\x11\xff\xff", signature2 + "\x21\x11\x00\x01x",
	} {
		if _, err := io.ReadAll(fromProxy(strings.NewReader(header))); err == nil || !strings.Contains(err.Error(), "PROXY protocol") {
			t.Errorf("%q: %v", header, err)
		}
	}
}

// FuzzHeader: a header is complete exactly with its last byte, whatever follows.
func FuzzHeader(f *testing.F) {
	for header := range headers {
		f.Add([]byte(header + "GET"))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		client, size, err := parseHeader(b)
		if errors.Is(err, errShort) && len(b) >= maxHeader {
			t.Fatalf("%d bytes are not enough", len(b))
		}
		if err != nil || size == 0 {
			return
		}
		if same, n, err := parseHeader(b[:size]); err != nil || n != size || same != client {
			t.Fatalf("%q alone: %v, %d, %v", b[:size], same, n, err)
		}
		if _, _, err := parseHeader(b[:size-1]); !errors.Is(err, errShort) {
			t.Fatalf("%q without its last byte: %v", b[:size], err)
		}
	})
}

func TestForwardedFor(t *testing.T) {
	trusted, err := ParseTrusted([]string{"10.1.2.3/8", " ::1", ""})
	if err != nil {
		t.Fatal(err)
	}
	for _, x := range []struct{ peer, headers, want string }{
		{"10.0.0.9:1", "203.0.113.7", "203.0.113.7"},
		{"[::1]:1", "192.0.2.66, 203.0.113.7,10.0.0.8", "203.0.113.7"}, // the client claims the first
		{"10.0.0.9:1", "192.0.2.66|203.0.113.7", "203.0.113.7"},
		{"10.0.0.9:1", "10.0.0.7, 10.0.0.8", "10.0.0.7"},
		{"10.0.0.9:1", "[2001:db8::7]:4000", "[2001:db8::7]:4000"},
		{"10.0.0.9:1", "2001:db8::7%\"x", "2001:db8::7"},
		{"10.0.0.9:1", "192.0.2.66, unknown", "10.0.0.9:1"},
		{"10.0.0.9:1", "", "10.0.0.9:1"},
		{"203.0.113.7:1", "192.0.2.66", "203.0.113.7:1"},
	} {
		peer, _ := parseAddress(x.peer)
		if got := trusted.forwardedFor(peer, strings.Split(x.headers, "|")).String(); got != x.want {
			t.Errorf("%+v: %s", x, got)
		}
	}
	for _, wrong := range []string{"nginx", "10.0.0.1:80", "10.0.0.0/33", "*"} {
		if _, err := ParseTrusted([]string{wrong}); err == nil || !strings.Contains(err.Error(), wrong) {
			t.Errorf("%s: %v", wrong, err)
		}
	}
}
