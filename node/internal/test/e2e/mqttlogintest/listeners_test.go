package mqttlogintest

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"imroute/node"
	"imroute/node/auth"
	"imroute/node/internal/mqtt/listener"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/testcert"
	"imroute/testdata/kit/wait"
)

func TestChainIsCompleted(t *testing.T) {
	dir := t.TempDir()
	cert, key, chain := filepath.Join(dir, "cert"), filepath.Join(dir, "key"), filepath.Join(dir, "chain")
	renew := func() *x509.CertPool {
		root := testcert.Authority(t, "root", nil)
		upper := testcert.Authority(t, "upper", root)
		lower, namesake := testcert.Authority(t, "lower", upper), testcert.Authority(t, "lower", upper)
		leaf := testcert.Server(t, "broker", lower, "broker")
		der, err := x509.MarshalPKCS8PrivateKey(leaf.Key)
		check(t, err)
		replace(t, cert, leaf.PEM())
		replace(t, key, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
		replace(t, chain, root.PEM()+namesake.PEM()+upper.PEM()+leaf.PEM()+lower.PEM())
		roots := x509.NewCertPool()
		roots.AddCert(root.Certificate)
		return roots
	}
	roots := renew()
	own := "://127.0.0.1:0?" + url.Values{"cert": {cert}, "key": {key}}.Encode()
	n := testcluster.Start(t, 1, func(cfg *node.Config) {
		cfg.MQTTOptions.ClientCA = chain
		cfg.MQTTOptions.Listeners = []string{
			"mqtts" + own + "&client-cert=optional&chain=" + url.QueryEscape(chain),
			"wss" + own + "&chain=" + url.QueryEscape(dir),
		}
	}).Nodes[0]
	handshakes := func() error {
		for _, address := range n.MQTTListeners() {
			_, addr, _ := strings.Cut(address, "://")
			conn, err := tls.Dial("tcp", addr, &tls.Config{RootCAs: roots, ServerName: "broker"})
			if err != nil {
				return err
			}
			sent := len(conn.ConnectionState().PeerCertificates)
			_ = conn.Close()
			if sent != 3 {
				return fmt.Errorf("%s sends %d certificates", address, sent)
			}
		}
		return nil
	}
	check(t, handshakes())
	roots = renew()
	n.Reload()
	wait.For(t, "the renewed chain", handshakes)
}

func TestListenerOnAnInterface(t *testing.T) {
	all, err := net.Interfaces()
	check(t, err)
	loopback := all[slices.IndexFunc(all, func(i net.Interface) bool { return i.Flags&net.FlagLoopback != 0 })]
	option := "?interface=" + url.QueryEscape(loopback.Name)
	n := testcluster.Start(t, 1, func(cfg *node.Config) { cfg.MQTTOptions.Listeners = []string{"mqtt://:0" + option} }).Nodes[0]
	for _, address := range n.MQTTListeners() {
		if !auth.Loopback(strings.TrimPrefix(address, "mqtt://")) {
			t.Errorf("the node listens at %s", address)
		}
	}
	for _, faulty := range []string{"mqtt://:0?interface=missing", "mqtt://192.0.2.1:0" + option} {
		if urls, err := listener.ResolveInterfaces([]string{faulty}); err == nil {
			t.Errorf("%s becomes %q", faulty, urls)
		}
	}
}
