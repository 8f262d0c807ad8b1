// Package proxytest runs nginx and HAProxy for tests, with the recipes of docs/operate/security.md.
package proxytest

import (
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"imroute/mesh/identity"
	"imroute/mesh/wire"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// patience limits a wait that should end much sooner.
const patience = 2 * time.Minute

// Names lists the proxies that have a recipe.
var Names = []string{"nginx", "haproxy"}

// Insecure accepts the certificate of a proxy, which Start has made up.
var Insecure = &tls.Config{InsecureSkipVerify: true}

// programs says how to run each proxy. DIR is the test's folder.
var programs = map[string]struct {
	args   []string
	around string // the configuration, with %s for the recipe
}{
	"nginx": {
		[]string{"-e", "stderr", "-c", "DIR/proxy.conf"},
		`daemon off; master_process off; pid DIR/pid; events {}
		http { access_log off; client_body_temp_path DIR/t; proxy_temp_path DIR/t;
		fastcgi_temp_path DIR/t; uwsgi_temp_path DIR/t; scgi_temp_path DIR/t; %s }`,
	},
	"haproxy": {[]string{"-db", "-f", "DIR/proxy.conf"}, "global\n    maxconn 1000\n%s"},
}

// Need returns the path of a program. It skips the test if the program is missing, and in the first two tiers.
func Need(t testing.TB, name string) string {
	t.Helper()
	tier.Long(t, "needs "+name)
	for _, path := range []string{name, "/usr/sbin/" + name} {
		if found, err := exec.LookPath(path); err == nil {
			return found
		}
	}
	t.Skip("needs " + name)
	return ""
}

// Recipe returns the configuration that the manual in the folder docs prints for a proxy.
func Recipe(t testing.TB, docs, name string) string {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(docs, "operate", "security.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "```"+name+"\n")
	recipe, _, _ := strings.Cut(rest, "```")
	return recipe
}

// Proxy describes a proxy in front of three nodes.
type Proxy struct {
	Name   string       // one of Names
	Recipe string       // Start changes only its addresses and its folder of files
	Front  string       // host:port to listen on
	Nodes  []wire.Addrs // in place of 10.0.0.1, 10.0.0.2 and 10.0.0.3
	CACert []byte       // of the cluster, in PEM
}

// WebSocket returns the address for clients.
func (p Proxy) WebSocket() string { return "wss://" + p.Front + "/chat/v1/ws" }

// Start runs the proxy until the test ends. It returns when the proxy reaches a node.
func (p Proxy) Start(t testing.TB) {
	t.Helper()
	dir := t.TempDir()
	writeFiles(t, dir, map[string][]byte{"example.com.pem": certificate(t), "ca.crt": p.CACert})
	exited := Run(t, p.Name, p.localize(dir).Replace(p.Recipe))
	wait.For(t, p.Name+" to reach a node", func() error {
		select {
		case <-exited:
			t.Fatalf("%s has exited", p.Name)
		default:
		}
		_, err := p.sdk()
		return err
	})
}

// Run starts a proxy with a recipe as it is, and stops it when the test ends.
func Run(t testing.TB, name, recipe string) (exited <-chan struct{}) {
	t.Helper()
	dir, how := t.TempDir(), programs[name]
	writeFiles(t, dir, map[string][]byte{"proxy.conf": fmt.Appendf(nil, strings.ReplaceAll(how.around, "DIR", dir), recipe)})
	cmd := exec.Command(Need(t, name))
	for _, arg := range how.args {
		cmd.Args = append(cmd.Args, strings.ReplaceAll(arg, "DIR", dir))
	}
	return background(t, cmd)
}

// localize replaces the addresses and folders of a recipe by those of the test.
func (p Proxy) localize(dir string) *strings.Replacer {
	changes := []string{"/etc/imroute", dir, "listen 443", "listen " + p.Front, "bind :443", "bind " + p.Front}
	for i, at := range p.Nodes {
		printed := fmt.Sprint("10.0.0.", i+1)
		_, adminPort, _ := net.SplitHostPort(at.Admin)
		changes = append(changes,
			printed+":7902 port 7903", at.ClientWS+" port "+adminPort,
			printed+":7902", at.ClientWS,
			printed+":7903", at.Admin)
	}
	return strings.NewReplacer(changes...)
}

// sdk loads the browser SDK through the proxy.
func (p Proxy) sdk() ([]byte, error) {
	c := http.Client{Timeout: patience, Transport: &http.Transport{TLSClientConfig: Insecure, DisableKeepAlives: true}}
	a, err := c.Get("https://" + p.Front + "/chat/v1/imroute.js")
	if err != nil {
		return nil, err
	}
	defer a.Body.Close()
	if a.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("imroute.js: %s", a.Status)
	}
	return io.ReadAll(a.Body)
}

// certificate returns a certificate for example.com, followed by its key.
func certificate(t testing.TB) []byte {
	t.Helper()
	ca, err := identity.NewCA(1)
	if err != nil {
		t.Fatal(err)
	}
	key := identity.NewKey()
	cert, err := ca.IssueServer([]string{"example.com"}, key.Public(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return append(cert, identity.KeyPEM(key)...)
}

func writeFiles(t testing.TB, dir string, files map[string][]byte) {
	t.Helper()
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// background runs a program until the test ends, and shows its errors if the test fails.
func background(t testing.TB, cmd *exec.Cmd) (exited <-chan struct{}) {
	t.Helper()
	var log bytes.Buffer
	cmd.Stderr = &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = cmd.Wait() // it is killed
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-done
		if t.Failed() {
			t.Logf("%s:\n%s", cmd.Path, log.Bytes())
		}
	})
	return done
}
