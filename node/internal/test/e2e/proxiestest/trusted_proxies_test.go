package proxiestest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/internal/transport"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// proxyConfigs are configurations by the program and the way in which it names the client. Each
// listens at {tcp}, {ws} and {admin}, in front of the node's {TCP}, {WS} and {ADMIN}.
var proxyConfigs = map[string]string{
	"nginx X-Forwarded-For": `daemon off; master_process off; pid {dir}/pid; events {}
http { access_log off;
  client_body_temp_path {dir}; proxy_temp_path {dir}; fastcgi_temp_path {dir}; uwsgi_temp_path {dir}; scgi_temp_path {dir};
  proxy_http_version 1.1;
  proxy_set_header Upgrade $http_upgrade;
  proxy_set_header Connection upgrade;
  proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
  server { listen {ws}; location / { proxy_pass http://{WS}; } }
  server { listen {admin}; location / { proxy_pass http://{ADMIN}; } }
}`,
	"haproxy X-Forwarded-For": haproxyConfig("mode http\n  option forwardfor", ""),
	"haproxy PROXY v1":        haproxyConfig("mode tcp", "check send-proxy"),
	"haproxy PROXY v2":        haproxyConfig("mode tcp", "check send-proxy-v2"),
}

func haproxyConfig(defaults, server string) string {
	text := "global\n  maxconn 100\ndefaults\n  " + defaults + "\n  timeout connect 1m\n  timeout client 5m\n  timeout server 5m\n"
	for _, port := range []string{"tcp", "ws", "admin"} {
		text += fmt.Sprintf("listen %s\n  bind {%[1]s}\n  server n1 {%s} %s\n", port, strings.ToUpper(port), server)
	}
	return text
}

// startProxy runs a proxy in front of n, and returns its addresses.
func startProxy(t *testing.T, program, config string, n *node.Node) (front wire.Addrs) {
	t.Helper()
	var taken []net.Listener
	for _, addr := range []*string{&front.ClientTCP, &front.ClientWS, &front.Admin} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		*addr, taken = l.Addr().String(), append(taken, l)
	}
	dir, node := t.TempDir(), n.Addrs()
	config = strings.NewReplacer("{dir}", dir, "{tcp}", front.ClientTCP, "{ws}", front.ClientWS, "{admin}", front.Admin,
		"{TCP}", node.ClientTCP, "{WS}", node.ClientWS, "{ADMIN}", node.Admin).Replace(config)
	file := filepath.Join(dir, "proxy.conf")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "-db", "-f", file)
	if filepath.Base(program) == "nginx" {
		cmd = exec.CommandContext(t.Context(), program, "-e", "stderr", "-c", file)
	}
	cmd.Stderr = t.Output()
	for _, l := range taken {
		_ = l.Close()
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // killed with the test's context
	wait.For(t, "the proxy listens", func() error {
		conn, err := net.Dial("tcp", front.Admin)
		if err == nil {
			_ = conn.Close()
		}
		return err
	})
	return front
}

// findProxy returns the path of a program that Debian installs outside a user's PATH.
func findProxy(t *testing.T, name string) string {
	for _, candidate := range []string{name, "/usr/sbin/" + name} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	t.Skip("needs " + name)
	return ""
}

// TestClientAddressBehindProxies: sessions and the audit log have the client's address, and a
// client cannot claim another one.
func TestClientAddressBehindProxies(t *testing.T) {
	tier.Long(t, "runs nginx and HAProxy")
	if runtime.GOOS != "linux" {
		t.Skip("needs several loopback addresses")
	}
	const clientIP, claimed = "127.0.0.77", "192.0.2.66"
	dial := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(clientIP)}}).DialContext
	for name, config := range proxyConfigs {
		t.Run(name, func(t *testing.T) {
			program := findProxy(t, strings.Fields(name)[0])
			c := testcluster.Parallel(t)
			audit := filepath.Join(t.TempDir(), "audit.log")
			n := c.Found("n1", testcluster.KeepLease, func(cfg *node.Config) { cfg.TrustedProxies, cfg.AuditLog = []string{"127.0.0.1"}, audit })
			front := startProxy(t, program, config, n)

			addrs := []string{"ws://" + front.ClientWS + transport.PathWS, n.Addrs().ClientTCP}
			if strings.Contains(name, "PROXY") {
				addrs = append(addrs, front.ClientTCP)
			}
			for i, addr := range addrs {
				id := fmt.Sprint("client-", i)
				cfg, u := testcluster.DialConfig(id, n)
				cfg.Addrs, cfg.DialContext = []string{addr}, dial
				if err := c.TryDial(cfg, u); err != nil {
					t.Fatalf("%s: %v", addr, err)
				}
				u.Sends(id, "through", wire.AckOwner, wire.Delivered, patience)
				u.Hears("through")
			}
			sessions := 0
			for s := range n.Parts().Gateway.Sessions {
				if sessions++; !strings.HasPrefix(s.RemoteAddr(), clientIP) {
					t.Errorf("%s over %s has the address %s", s.Client(), s.Transport(), s.RemoteAddr())
				}
			}

			for _, admin := range []string{front.Admin, n.Addrs().Admin} {
				createKey(t, dial, admin, claimed)
			}
			log, err := os.ReadFile(audit)
			if got := strings.Count(string(log), `"remote":"`+clientIP); err != nil || got != 2 || sessions != len(addrs) {
				t.Errorf("%d sessions; audit log: %s, %v", sessions, log, err)
			}
		})
	}
}

// createKey makes a call that is audited, and claims to forward it for another address.
func createKey(t *testing.T, dial func(context.Context, string, string) (net.Conn, error), admin, claimed string) {
	t.Helper()
	body := strings.NewReader(`{"name":"test","scopes":["read"]}`)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+admin+"/v1/api-keys", body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header = http.Header{"Content-Type": {"application/json"}, "X-Forwarded-For": {claimed}}
	res, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
	if res.StatusCode/100 != 2 {
		t.Errorf("through %s: %s", admin, res.Status)
	}
}
