//go:build unix

package proxiestest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/auth"
	"imroute/node/client"
	"imroute/node/internal/test/kit/proxytest"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/ports"
)

// proxied is three nodes behind a real proxy.
type proxied struct {
	*testcluster.Cluster
	proxy proxytest.Proxy
	nodes []*node.Node
	cfgs  []node.Config // for a restart at the same addresses
}

func recipeOf(t *testing.T, proxy string) string {
	return proxytest.Recipe(t, "../../../../../docs", proxy)
}

// behind starts three nodes and a proxy. Only addresses and the folder of files differ from recipe.
// advertise returns what the nodes advertise to WebSocket clients, given the proxy's address.
func behind(t *testing.T, proxy, recipe string, advertise func(front string) string) *proxied {
	proxytest.Need(t, proxy)
	p := &proxied{Cluster: testcluster.Parallel(t), proxy: proxytest.Proxy{Name: proxy, Recipe: recipe, Front: ports.Free(t)}}
	setUp := func(cfg *node.Config) {
		cfg.Dev, cfg.ClientTLS.ByProxy, cfg.AdminTLS.NodeCert = false, true, true
		cfg.ClientWS.Advertise = advertise(p.proxy.Front)
		testcluster.KeepLease(cfg)
	}
	n1, n2, n3 := p.Three(setUp)
	p.nodes = []*node.Node{n1, n2, n3}
	p.proxy.CACert = n1.Parts().Table.CACert()
	for _, n := range p.nodes {
		at := n.Bound()
		p.proxy.Nodes = append(p.proxy.Nodes, at)
		cfg := p.Config(n.Name())
		cfg.Mesh.Bind, cfg.ClientTCP.Bind, cfg.ClientWS.Bind, cfg.Admin.Bind = at.Mesh, at.ClientTCP, at.ClientWS, at.Admin
		setUp(&cfg)
		p.cfgs = append(p.cfgs, cfg)
	}
	p.proxy.Start(t)
	return p
}

// get returns the body of a page of the proxy, and its address after redirects.
func (p *proxied) get(path, token string) (string, *url.URL, error) {
	q, err := http.NewRequestWithContext(p.Ctx, http.MethodGet, "https://"+p.proxy.Front+path, nil)
	if err != nil {
		return "", nil, err
	}
	q.Header.Set("Authorization", "Bearer "+token)
	a, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: proxytest.Insecure, DisableKeepAlives: true}}).Do(q)
	if err != nil {
		return "", nil, err
	}
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	if err == nil && a.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %.200s", path, a.Status, body)
	}
	return string(body), a.Request.URL, err
}

func (p *proxied) loginToken(id string) string {
	token, err := p.nodes[0].Parts().ClientToken(p.Ctx, wire.ClientID{ID: id}, time.Hour, auth.Lists{})
	if err != nil {
		p.T.Fatal(err)
	}
	return token.Token
}

// connect logs a client in that knows only the proxy, and has the SDK's own timings.
func (p *proxied) connect(id string, onMessage func(client.Message)) *testcluster.User {
	cfg := client.Config{Client: id, Addrs: []string{p.proxy.WebSocket()}, TLS: proxytest.Insecure, Token: p.loginToken(id), OnMessage: onMessage}
	u := new(testcluster.User)
	if err := p.TryDial(cfg, u); err != nil {
		p.T.Fatal(err)
	}
	return u
}

func (p *proxied) adminToken() string { return p.nodes[0].Parts().Secrets.Secrets().AdminToken }

// plainNginx has none of the manual's settings for the admin API.
const plainNginx = `server {
	listen 443 ssl;
	ssl_certificate /etc/imroute/example.com.pem;
	ssl_certificate_key /etc/imroute/example.com.pem;
	location /ops/ { proxy_pass https://10.0.0.1:7903/; }
	location /chat/ {
		proxy_pass http://10.0.0.1:7902/;
		proxy_http_version 1.1;
		proxy_set_header Upgrade $http_upgrade;
		proxy_set_header Connection upgrade;
	}
}`

func TestProxyRecipes(t *testing.T) {
	for name, c := range map[string]struct{ proxy, recipe string }{
		"nginx": {"nginx", recipeOf(t, "nginx")}, "haproxy": {"haproxy", recipeOf(t, "haproxy")}, "plain nginx": {"nginx", plainNginx},
	} {
		t.Run(name, func(t *testing.T) {
			p := behind(t, c.proxy, c.recipe, func(front string) string { return "wss://" + front + "/chat/v1/ws" })
			p.checkConsole(t)
			p.checkAdminClient(t)

			cfg := client.Config{Client: "bob", AssignFrom: []string{"https://" + p.proxy.Front + "/chat"}, TLS: proxytest.Insecure, Token: p.loginToken("bob")}
			cfg.Addrs = []string{"wss://" + ports.Free(t)} // chooses the transport; nothing listens there
			bob := new(testcluster.User)
			if err := p.TryDial(cfg, bob); err != nil {
				t.Fatal(err)
			}
			p.connect("ann/phone", nil).Sends("bob", strings.Repeat("x", 100_000), wire.AckOwner, wire.Delivered, patience)
			if c.recipe == plainNginx {
				return
			}
			if body, _, err := p.get("/ops/v1/routes/ann%2Fphone?consistency=linearizable", p.adminToken()); err != nil || !strings.Contains(body, `"ann/phone"`) {
				t.Errorf("an id with a slash: %s, %v", body, err)
			}
		})
	}
}

// checkConsole loads the console as a browser does: its files by their addresses in the page.
func (p *proxied) checkConsole(t *testing.T) {
	page, at, err := p.get("/ops", "")
	if err != nil {
		t.Fatal(err)
	}
	files := regexp.MustCompile(`(?:href|src)="([^"]+\.(?:css|js))"`).FindAllStringSubmatch(page, -1)
	if len(files) < 2 {
		t.Errorf("the console loads %q", files)
	}
	for _, file := range files {
		if _, _, err := p.get(at.ResolveReference(&url.URL{Path: file[1]}).Path, ""); err != nil {
			t.Error(err)
		}
	}
}

// checkAdminClient uses the client of imctl: for an event stream, and for an id with a slash.
func (p *proxied) checkAdminClient(t *testing.T) {
	api, err := admin.NewClient(admin.ClientConfig{Addrs: []string{"https://" + p.proxy.Front + "/ops"}, Token: p.adminToken(), TLS: proxytest.Insecure})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	eve := wire.ClientID{ID: "eve/tab"}
	ctx, cancel := context.WithTimeout(p.Ctx, time.Minute) // too short for heartbeats to fill a proxy's buffer
	defer cancel()
	seen := errors.New("the event arrived")
	var u *testcluster.User
	err = api.WatchRoutes(ctx, admin.WatchQuery{}, func(ev admin.RouteEvent) error {
		if u == nil {
			u = p.connect(eve.ID, nil)
		}
		if ev.Client == eve.ID {
			return seen
		}
		return nil
	})
	if !errors.Is(err, seen) {
		t.Fatalf("the event stream: %v", err)
	}
	if _, err := api.Kick(p.Ctx, eve, "a test"); err != nil {
		t.Errorf("kick: %v", err)
	}
}
