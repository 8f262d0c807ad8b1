package transport

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os/exec"
	"slices"
	"testing"
	"time"

	"golang.org/x/crypto/cryptobyte"
)

// helloWith returns a ClientHello with these extensions, in records of at most so many bytes.
func helloWith(extensions string, fragment int) (records []byte) {
	var b cryptobyte.Builder
	b.AddUint8(clientHello)
	b.AddUint24LengthPrefixed(func(b *cryptobyte.Builder) {
		b.AddBytes(make([]byte, 2+32))
		b.AddBytes([]byte{0, 0, 2, 0xc0, 0x2f, 1, 0})
		b.AddUint16LengthPrefixed(func(b *cryptobyte.Builder) { b.AddBytes([]byte(extensions)) })
	})
	for part := range slices.Chunk(b.BytesOrPanic(), fragment) {
		records = append(append(records, handshakeRecord, 3, 1, byte(len(part)>>8), byte(len(part))), part...)
	}
	return records
}

func TestAskedRecordSize(t *testing.T) {
	const other = "\x00\x17\x00\x00"
	for extensions, want := range map[string]int{
		"":                             MaxRecord,
		other:                          MaxRecord,
		other + "\x00\x01\x00\x01\x01": 512,
		"\x00\x01\x00\x01\x04" + other: 4096,
		"\x00\x01\x00\x01\x05":         MaxRecord, // no such length
		"\x00\x1c\x00\x02\x04\x01":     1024,
		"\x00\x1c\x00\x02\x40\x01":     MaxRecord, // as Firefox asks
		"\x00\x1c\x00\x02\x00\x01":     MaxRecord, // below the least limit
		"\x00\x1c\x00\x09\x04":         MaxRecord, // cut off
		"\x00\x1c\x00\x02\x00\x40" + "\x00\x01\x00\x01\x02": 63,
	} {
		for _, fragment := range []int{1, 20, 1000} {
			var h helloReader
			all := helloWith(extensions, fragment)
			for i := range all {
				if size, done := h.read(all[i : i+1]); done != (i == len(all)-1) || done && size != want {
					t.Fatalf("%q in records of %d, at byte %d of %d: %d, %v; want %d", extensions, fragment, i, len(all), size, done, want)
				}
			}
		}
	}
}

func FuzzHello(f *testing.F) {
	f.Add(helloWith("\x00\x01\x00\x01\x01", 20))
	f.Add(helloWith("\x00\x1c\x00\x02\x04\x01", 1000))
	f.Add([]byte("GET / HTTP/1.1\r\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		var h helloReader
		size, done := h.read(b)
		if done && (size < MinRecord-1 || size > MaxRecord) || !done && len(h.message)+len(h.pending) > maxHello+recordHeader {
			t.Errorf("size %d, done %v, %d bytes kept", size, done, len(h.message)+len(h.pending))
		}
	})
}

// tapped keeps what is written.
type tapped struct {
	net.Conn
	written []byte
	writes  int
}

func (c *tapped) Write(b []byte) (int, error) {
	c.written, c.writes = append(c.written, b...), c.writes+1
	return c.Conn.Write(b)
}

func serverConfig(t *testing.T) *tls.Config {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	own := &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, own, own, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
}

func TestRecordsForOpenSSL(t *testing.T) {
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip("needs openssl")
	}
	for name, c := range map[string]struct {
		args       []string
		flag, want int
	}{
		"TLS 1.2":          {[]string{"-tls1_2", "-maxfraglen", "1024"}, 0, 1024},
		"TLS 1.3":          {[]string{"-tls1_3", "-maxfraglen", "512"}, 0, 512},
		"by the flag":      {nil, 700, 700},
		"the smaller wins": {[]string{"-maxfraglen", "4096"}, 2000, 2000},
		"nobody asks":      {nil, 0, MaxRecord},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			var got bytes.Buffer
			device := exec.CommandContext(t.Context(), "openssl", append([]string{"s_client", "-quiet", "-connect", l.Addr().String()}, c.args...)...)
			device.Stdout = &got
			if err := device.Start(); err != nil {
				t.Fatal(err)
			}
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				_ = device.Wait() // its output decides
				_ = l.Close()
			}()
			raw, err := l.Accept()
			if err != nil {
				t.Skipf("this openssl does not take %v", c.args)
			}
			defer raw.Close()
			tap := &tapped{Conn: raw}
			s := Encryption{Config: serverConfig(t), RecordSize: c.flag}.Stream(tap)
			if err := s.tls.Handshake(); err != nil {
				t.Fatal(err)
			}
			tap.written, tap.writes = nil, 0
			sent := bytes.Repeat([]byte("0123456789"), 30_000)
			if _, err := s.tls.Write(sent); err != nil {
				t.Fatal(err)
			}
			largest, writes := 0, tap.writes
			for rest := tap.written; len(rest) > 0; {
				size := int(rest[3])<<8 | int(rest[4])
				largest, rest = max(largest, size), rest[recordHeader+size:]
			}
			_ = s.tls.CloseWrite()
			_, _ = io.Copy(io.Discard, raw)
			<-ended
			if largest < c.want || largest > c.want+recordOverhead || writes > len(sent)/sealedAtOnce+1 || !bytes.Equal(got.Bytes(), sent) {
				t.Errorf("%d of %d bytes came in %d writes, in records of up to %d; want %d", got.Len(), len(sent), writes, largest, c.want)
			}
		})
	}
}
