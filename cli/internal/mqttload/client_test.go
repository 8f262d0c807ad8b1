package mqttload

import (
	"bufio"
	"bytes"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	paho "github.com/eclipse/paho.mqtt.golang/packets"
)

// broker is the other end of a client's connection, which reads with Paho's codec.
type broker struct {
	t *testing.T
	net.Conn
}

func (b broker) read() paho.ControlPacket {
	p, err := paho.ReadPacket(b)
	if err != nil {
		b.t.Error(err)
	}
	return p
}

func (b broker) write(s string) {
	if _, err := b.Write([]byte(s)); err != nil {
		b.t.Error(err)
	}
}

func start(t *testing.T, cfg Config, connack string) (*Client, broker, error) {
	near, far := net.Pipe()
	b := broker{t, far}
	go func() {
		hello := b.read().(*paho.ConnectPacket)
		if hello.ClientIdentifier != cfg.ClientID || hello.CleanSession == cfg.Persistent || string(hello.Password) != cfg.Password {
			t.Errorf("got %v", hello)
		}
		b.write(connack)
	}()
	c, err := Start(t.Context(), near, cfg)
	if err == nil {
		t.Cleanup(c.Close)
	}
	return c, b, err
}

const accepted = "\x20\x02\x00\x00"

func TestRefusalIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, _, err := start(t, Config{ClientID: "a", Password: "secret"}, "\x20\x02\x00\x04")
		if err == nil || !strings.Contains(err.Error(), "bad user name or password") {
			t.Fatal(err)
		}
	})
}

func TestLowerQoSIsAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, b, _ := start(t, Config{Persistent: true}, accepted)
		go func() {
			b.read()
			b.write("\x90\x04\x80\x01\x02\x01")
		}()
		if err := c.Subscribe(t.Context(), 2, "a", "b"); err == nil || !strings.HasSuffix(err.Error(), "for b") {
			t.Fatal(err)
		}
	})
}

func TestWindowOpensAtPubcomp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, b, _ := start(t, Config{}, accepted)
		if err := c.Publish("a", []byte("one"), 2); err != nil {
			t.Fatal(err)
		}
		if p := b.read().(*paho.PublishPacket); p.TopicName != "a" || string(p.Payload) != "one" || p.Qos != 2 {
			t.Fatalf("got %v", p)
		}
		b.write("\x50\x02\x00\x01")
		_ = b.read().(*paho.PubrelPacket)
		if err := c.Publish("a", nil, 2); err == nil {
			t.Fatal("a second publish fits into a window of one")
		}
		b.write("\x70\x02\x00\x01")
		if err := c.Publish("a", nil, 2); err != nil {
			t.Fatal(err)
		}
	})
}

func TestIdleClientPings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, b, _ := start(t, Config{}, accepted)
		_ = b.SetReadDeadline(time.Now().Add(keepAlive))
		_ = b.read().(*paho.PingreqPacket)
	})
}

func FuzzPacketsOfBroker(f *testing.F) {
	f.Add([]byte("\x32\x06\x00\x01a\x00\x01x\x90\x03\x00\x01\x00\x62\x02\x00\x01\xd0\x00"))
	f.Fuzz(func(t *testing.T, stream []byte) {
		c := &Client{in: bufio.NewReader(bytes.NewReader(stream)), onMessage: func([]byte) {}}
		if c.readLoop() == nil || len(c.out) > len(stream) {
			t.Fatalf("answered %d bytes with %d", len(stream), len(c.out))
		}
	})
}
