package mqttclienttest

import (
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/testdata/kit/tier"
)

func TestSlowDevices(t *testing.T) {
	c := start(t, 1, nil)
	old := func(id string) packet.Connect {
		return packet.Connect{Version: packet.V311, ClientID: id, CleanStart: true}
	}

	t.Run("window", func(t *testing.T) {
		device, office := c.device(t, 0, old("pump")), c.device(t, 0, hello("office"))
		device.Subscribe("orders", 1)
		for i := range 100 {
			office.Publish("orders", fmt.Sprint(i), 1)
		}
		var first []*packet.Publish
		for range 20 {
			first = append(first, device.Receive())
		}
		device.Ping()
		expect(t, "messages beyond the window", len(device.Pending()), 0)
		for _, p := range first {
			device.Acknowledge(p)
		}
		for i := 20; i < 100; i++ {
			device.Take("orders", fmt.Sprint(i))
		}
	})

	t.Run("consumer that waits for a full batch", func(t *testing.T) {
		archive, meter := c.device(t, 0, old("archive")), c.device(t, 0, hello("meter"))
		archive.Subscribe("readings", 1)
		for i := range 30 {
			meter.Publish("readings", fmt.Sprint(i), 1)
		}
		for i := range 30 {
			expect(t, "reading", string(archive.Receive().Payload), fmt.Sprint(i))
		}
	})

	t.Run("upload that outlasts the keep-alive", func(t *testing.T) {
		connect := old("camera")
		connect.KeepAlive = 2
		viewer, camera := c.device(t, 0, hello("viewer")), c.device(t, 0, connect)
		picture := strings.Repeat("x", 200_000)
		viewer.Subscribe("pictures", 0)
		all := (&packet.Publish{Topic: "pictures", Payload: []byte(picture)}).Append(nil, packet.V311)
		for at := 0; at < len(all); at += 2000 {
			camera.SendBytes(all[at:min(at+2000, len(all))])
			time.Sleep(40 * time.Millisecond)
		}
		viewer.Take("pictures", picture)
	})
}

// A node sees nothing while a device works through the last part of a download in its receive buffer.
// A device that has taken nothing of a backlog gets only its keep-alive.
func TestDownloadOutlastsKeepAlive(t *testing.T) {
	tier.Long(t, "waits for three keep-alives")
	const keepAlive = 4
	c := start(t, 1, nil)
	office := c.device(t, 0, hello("office"))
	office.Subscribe("gone", 0)
	subscriber := func(name string) *mqtttest.Client {
		conn := must(net.Dial("tcp", c.nodes[0].MQTTAddr()))(t)
		expect(t, "setting the buffer", conn.(*net.TCPConn).SetReadBuffer(64<<10), nil)
		device, connect := mqtttest.Over(t, slowRead{conn}, packet.V5), hello(name)
		connect.KeepAlive = keepAlive
		connect.Will = &packet.Will{Topic: "gone", Payload: []byte(name)}
		device.Login(connect)
		device.Subscribe("firmware", 0)
		return device
	}
	subscriber("frozen")
	reader := subscriber("reader")

	firmware := strings.Repeat("x", 900_000)
	office.Publish("firmware", firmware, 0)
	reader.Take("firmware", firmware)
	office.Take("gone", "frozen")
	time.Sleep(2 * keepAlive * time.Second)
	reader.Ping()
	reader.ExpectClose(packet.KeepAliveTimeout)
}

// slowRead reads at most 160 kB per second.
type slowRead struct{ net.Conn }

func (c slowRead) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), 16_000)])
	time.Sleep(time.Duration(n) * time.Second / 160_000)
	return n, err
}

func TestTLSForOldDevices(t *testing.T) {
	ca := newAuthority(t)
	dial := func(c *cluster, suites ...uint16) (*tls.Conn, error) {
		return tls.Dial("tcp", c.nodes[0].MQTTAddr(), &tls.Config{RootCAs: ca.pool, MaxVersion: tls.VersionTLS12, CipherSuites: suites})
	}
	with := func(o node.ClientTLSOptions) *cluster {
		return start(t, 1, func(cfg *node.Config) {
			cfg.ClientTLS.CertFile, cfg.ClientTLS.KeyFile = ca.files(t, "node")
			cfg.ClientTLSOptions, cfg.MQTTOptions.ClientCA = o, ca.file
		})
	}
	const old, good = tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
	if conn, err := dial(with(node.ClientTLSOptions{}), old); err == nil {
		_ = conn.Close()
		t.Error("an old cipher suite is allowed by default")
	}

	c := with(node.ClientTLSOptions{RecordSize: 512, OldCiphers: true})
	modern := must(dial(c, old, good))(t)
	defer modern.Close()
	expect(t, "suite of a client that has a choice", modern.ConnectionState().CipherSuite, good)

	conn := &largestRead{Conn: must(dial(c, old))(t)}
	device := mqtttest.Over(t, conn, packet.V5)
	device.Login(hello("plug"))
	device.Subscribe("firmware", 0)
	firmware := strings.Repeat("x", 100_000)
	device.Publish("firmware", firmware, 0)
	device.Take("firmware", firmware)
	expect(t, "largest record", conn.most, 512)
}

// largestRead finds the largest record, since one read returns at most one.
type largestRead struct {
	*tls.Conn
	most int
}

func (c *largestRead) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.most = max(c.most, n)
	return n, err
}
