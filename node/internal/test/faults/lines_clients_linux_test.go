package faults

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/node/client"
	"imroute/node/internal/mqtt/packet"
)

// transport is a kind of client, and how it connects.
type transport struct {
	name   string
	scheme string // tcp, tls, ws or wss
	run    func(f *farClient, ctx context.Context) error
}

func (tr transport) secure() bool { return tr.scheme == "tls" || tr.scheme == "wss" }

// plain returns the same transport without TLS.
func (tr transport) plain() transport {
	tr.scheme = strings.NewReplacer("tls", "tcp", "wss", "ws").Replace(tr.scheme)
	return tr
}

func transports(t *testing.T) []transport {
	speak := func(v packet.Version) func(*farClient, context.Context) error {
		return func(f *farClient, ctx context.Context) error { return f.runMQTT(ctx, v) }
	}
	all := []transport{
		{"go-tcp", "tcp", (*farClient).runGo},
		{"go-tls", "tls", (*farClient).runGo},
		{"go-ws", "ws", (*farClient).runGo},
		{"go-wss", "wss", (*farClient).runGo},
		{"mqtt3-tcp", "tcp", speak(packet.V311)},
		{"mqtt5-tls", "tls", speak(packet.V5)},
		{"mqtt3-wss", "wss", speak(packet.V311)},
	}
	if _, err := exec.LookPath("node"); err != nil {
		t.Log("NOT RUN: the JavaScript SDK, because Node.js is not installed")
		return all
	}
	return append(all, transport{"js-ws", "ws", (*farClient).runJS}, transport{"js-wss", "wss", (*farClient).runJS})
}

// secureNode is the index of the node whose client ports have TLS.
const secureNode = 1

func (c *Cluster) certificateFile() string { return filepath.Join(c.dir, "client.crt") }

// addCertificate gives secureNode the certificate of package httptest, which is for 127.0.0.1.
func (c *Cluster) addCertificate(t testing.TB) {
	srv := httptest.NewTLSServer(nil)
	srv.Close()
	cert, keyFile := srv.TLS.Certificates[0], filepath.Join(c.dir, "client.key")
	key, err := x509.MarshalPKCS8PrivateKey(cert.PrivateKey)
	if err = errors.Join(err,
		os.WriteFile(c.certificateFile(), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}), 0o600),
		os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	c.Nodes[secureNode].args = []string{"--client-cert", c.certificateFile(), "--client-key", keyFile}
}

// errand is what a client does. testdata/far_client.mjs reads it too.
type errand struct {
	ID      string
	Group   string // that it listens to; for MQTT the topic
	Backlog bool   // it gets what was stored for it
	Upload  string // a text that it sends to uploadGroup
	Yields  bool   // it does not try to log in again
}

const uploadGroup = "uploads"

// farClient is a client of any transport that has one connection, and notes what it gets.
type farClient struct {
	errand
	transport
	node *Node
	way  way
	stop func() // ends the client, and waits for that

	mu    sync.Mutex
	isUp  bool
	texts []string
	ended error // why the connection has ended
}

func startFar(t *testing.T, tr transport, n *Node, w way, e errand) *farClient {
	f := &farClient{errand: e, transport: tr, node: n, way: w}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		err := tr.run(f, ctx)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.ended = fmt.Errorf("its connection ended after %d messages: %w", len(f.texts), err)
	})
	f.stop = func() {
		cancel()
		wg.Wait()
	}
	t.Cleanup(f.stop)
	return f
}

func (f *farClient) up() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isUp = true
}

func (f *farClient) got(text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.texts = append(f.texts, text)
}

func (f *farClient) state() (up bool, texts []string, ended error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.isUp, slices.Clip(f.texts), f.ended
}

// await waits until the client is logged in and has texts that are enough, or its connection has ended.
func (f *farClient) await(enough func(texts []string) bool) error {
	for until := time.Now().Add(lineWait); ; time.Sleep(50 * time.Millisecond) {
		switch up, texts, ended := f.state(); {
		case ended != nil:
			return ended
		case up && enough(texts):
			return nil
		case time.Now().After(until):
			return fmt.Errorf("after %v it has %d messages; logged in: %v", lineWait, len(texts), up)
		}
	}
}

func (f *farClient) awaitUp() error { return f.await(func([]string) bool { return true }) }

func (f *farClient) awaitText(text string) error {
	return f.await(func(texts []string) bool { return slices.Contains(texts, text) })
}

func (f *farClient) tlsConfig() *tls.Config {
	roots := x509.NewCertPool()
	b, _ := os.ReadFile(f.node.c.certificateFile()) // without it, the handshake fails
	roots.AppendCertsFromPEM(b)
	return &tls.Config{RootCAs: roots, ServerName: "127.0.0.1"}
}

func (f *farClient) address() string {
	switch f.scheme {
	case "tcp":
		return f.node.ClientTCP
	case "tls":
		return "tls://" + f.node.ClientTCP
	}
	return f.scheme + "://" + f.node.ClientWS
}

func (f *farClient) runGo(ctx context.Context) error {
	cfg := client.Config{
		Addrs: []string{f.address()}, Client: f.ID, TLS: f.tlsConfig(), DialContext: f.way.dial, DisableReconnect: true,
		OnMessage: func(m client.Message) { f.got(string(m.Payload)) },
	}
	if f.Backlog {
		cfg.Sync = &client.Sync{Limit: backlogSize}
	} else if f.Group != "" {
		cfg.Groups = []string{f.Group}
	}
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return err
	}
	defer c.Close(ctx) // at once, because ctx or the connection has ended
	f.up()
	if f.Upload != "" {
		if _, err := c.SendTo(ctx, client.ToGroup(uploadGroup), []byte(f.Upload), client.WithTimeout(lineWait)); err != nil {
			return errors.Join(err, c.Err())
		}
		f.got(uploaded)
	}
	select {
	case <-c.Done():
		return c.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// uploaded is noted like a message when the cluster has confirmed an upload.
const uploaded = "uploaded"

func (f *farClient) runJS(ctx context.Context) error {
	sdk, err1 := os.ReadFile("../../../web/imroute.js")
	task, err2 := json.Marshal(map[string]any{"sdk": string(sdk), "addr": f.address(), "errand": f.errand})
	cmd := f.way.program(ctx, "node", "--no-warnings", "testdata/far_client.mjs")
	cmd.Env = append(os.Environ(), "NODE_EXTRA_CA_CERTS="+f.node.c.certificateFile())
	var complaint strings.Builder
	cmd.Stdin, cmd.Stderr = strings.NewReader(string(task)), &complaint
	out, err3 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, err3); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for events := json.NewDecoder(out); ; {
		var text *string
		if events.Decode(&text) != nil {
			err := cmd.Wait()
			return fmt.Errorf("%v: %s", err, &complaint)
		}
		if text == nil {
			f.up()
		} else {
			f.got(*text)
		}
	}
}

// The node waits for one and a half times the keep-alive, which is less than an upload takes.
const (
	farKeepAlive = 40 // seconds
	farPing      = 10 * time.Second
)

func (f *farClient) dialMQTT(ctx context.Context) (net.Conn, error) {
	if strings.HasPrefix(f.scheme, "ws") {
		web := &http.Client{Transport: &http.Transport{DialContext: f.way.dial, TLSClientConfig: f.tlsConfig()}}
		ws, _, err := websocket.Dial(ctx, f.address()+"/mqtt", &websocket.DialOptions{HTTPClient: web, Subprotocols: []string{"mqtt"}})
		if err != nil {
			return nil, err
		}
		return websocket.NetConn(ctx, ws, websocket.MessageBinary), nil
	}
	conn, err := f.way.dial(ctx, "tcp", f.node.MQTT)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
	}
	if err == nil && f.secure() {
		return tls.Client(conn, f.tlsConfig()), nil
	}
	return conn, err
}

// runMQTT is a device that pings in time, and otherwise waits for as long as it takes.
func (f *farClient) runMQTT(ctx context.Context, v packet.Version) error {
	var pinger sync.WaitGroup
	defer pinger.Wait()
	ctx, cancel := context.WithCancel(ctx) // closes the connection
	defer cancel()
	conn, err := f.dialMQTT(ctx)
	if err != nil {
		return err
	}
	send := func(p packet.Packet) { _, _ = conn.Write(p.Append(nil, v)) } // reading notices a failure
	hello := &packet.Connect{Version: v, ClientID: f.ID, CleanStart: !f.Backlog, KeepAlive: farKeepAlive}
	if f.Backlog && v == packet.V5 {
		hello.SessionExpiry = 3600
	}
	send(hello)
	pinger.Go(func() {
		for {
			select {
			case <-time.After(farPing):
				send(&packet.Pingreq{})
			case <-ctx.Done():
				return
			}
		}
	})
	for in := bufio.NewReader(conn); ; {
		p, err := packet.Read(in, v, packet.FromServer, 1<<20)
		if err != nil {
			return err
		}
		switch p := p.(type) {
		case *packet.Connack:
			switch {
			case p.Reason != packet.Success:
				return fmt.Errorf("%+v", p)
			case f.Upload != "":
				f.up()
				send(&packet.Publish{Topic: uploadGroup, QoS: 1, PacketID: 1, Payload: []byte(f.Upload)})
			case p.SessionPresent:
				f.up()
			default:
				send(&packet.Subscribe{PacketID: 1, Subscriptions: []packet.Subscription{{Filter: f.Group, QoS: 1}}})
			}
		case *packet.Suback:
			f.up()
		case *packet.Ack:
			f.got(uploaded)
		case *packet.Publish:
			f.got(string(p.Payload))
			if p.QoS > 0 {
				send(&packet.Ack{Kind: packet.PUBACK, PacketID: p.PacketID})
			}
		case *packet.Disconnect:
			return fmt.Errorf("%+v", p)
		}
	}
}
