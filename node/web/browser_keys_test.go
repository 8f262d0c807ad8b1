package web_test

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"imroute/node/admin"
	"imroute/testdata/testcluster"
)

// TestBrowserConsoleKeys: the console shows what the scopes of a key allow, and nothing else.
func TestBrowserConsoleKeys(t *testing.T) {
	browser := startBrowser(t)
	cfg := testcluster.Config(t)
	cfg.Dev, cfg.AdminTLS.NodeCert = false, true // as in the files of imctl deploy
	n := testcluster.StartNode(t, cfg)
	token, err := os.ReadFile(filepath.Join(cfg.Data, "secrets", "admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	operator, err := admin.NewClient(admin.ClientConfig{Addrs: []string{"https://" + n.Addrs().Admin}, TLS: &tls.Config{InsecureSkipVerify: true}, Token: strings.TrimSpace(string(token))})
	if err != nil {
		t.Fatal(err)
	}
	defer operator.Close()

	p := openTab(t, browser, "console", "https://"+n.Addrs().Admin+"/")
	logIn := func(key string) {
		t.Helper()
		p.sees("#door h2", "Log in")
		p.do(chromedp.SendKeys(chromedp.CSS("#token"), key+"\r"))
	}
	newKey := func(tenant *string, scopes ...string) admin.APIKey {
		t.Helper()
		k, err := operator.CreateAPIKey(t.Context(), admin.APIKeyRequest{Name: strings.Join(scopes, "-"), Scopes: scopes, Tenant: tenant})
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	// hidden lists those elements that the page has and does not show.
	hidden := func() string {
		return p.eval(`["#nav", "#nodes", "#nodes button", "#online", "#one-acts"].filter((s) => !document.querySelector(s)?.checkVisibility()).join(" ")`)
	}

	hasTabs := func(want string) {
		t.Helper()
		if got := strings.Join(strings.Fields(p.text("#nav")), " "); got != want {
			t.Errorf("the tabs are %q, want %q", got, want)
		}
	}

	logIn("wrong")
	p.sees("#refused", "No member of this cluster has made that token")
	p.pictures("refused")
	logIn(string(token))
	p.sees("#nodes", "n1")
	if got := hidden(); got != "#online #one-acts" {
		t.Errorf("an operator does not see %s", got)
	}
	hasTabs("Cluster Clients Groups Bans API keys Back end Send")
	p.click("#leave")

	reader := newKey(nil, "read")
	logIn(reader.Key)
	p.sees("#caller", "read")
	p.sees("#nodes", "n1")
	if got := hidden(); got != "#nodes button #online #one-acts" {
		t.Errorf("a key that may only read does not see %s", got)
	}
	hasTabs("Cluster Clients Back end")
	if got := p.eval(`[...document.querySelectorAll("#node-heads, #nodes tr")].map((tr) => tr.children.length).join()`); got != "10,10" {
		t.Errorf("without the right to drain, head and row have %s cells", got)
	}
	p.pictures("reader")
	if _, err := operator.RevokeAPIKey(t.Context(), reader.ID); err != nil {
		t.Fatal(err)
	}
	p.sees("#refused", "was revoked")

	acme := "acme"
	logIn(newKey(&acme, "presence", "kick").Key)
	p.do(chromedp.SendKeys(chromedp.CSS("#client"), "ann\r"))
	p.sees("#one-state", "Offline")
	p.sees("#one-facts", acme)
	if got := hidden(); got != "#nodes #nodes button #online" {
		t.Errorf("a key for the clients of a tenant does not see %s", got)
	}
	hasTabs("Clients Bans")
	if p.eval(`String(document.querySelector("#talks").checkVisibility())`) != "false" {
		t.Error("a key without the scope history sees conversations")
	}
	p.click("#leave")

	logIn(newKey(&acme, "history").Key)
	p.sees("#caller", "history")
	p.sees("#talks-note", "none is stored")
	p.click("#leave")

	logIn(newKey(nil, "trace").Key)
	p.sees("#caller", "trace")
	p.eval(`location.hash = "client=bob"`)
	p.sees("#one-name", "bob")
	p.click("#trace-start")
	p.sees("#trace-note", "on 1 node")
	p.click("#leave")

	logIn(newKey(nil, "send").Key)
	p.sees("#caller", "send")
	hasTabs("Send")
	p.click("#leave")

	logIn(newKey(nil, "metrics").Key)
	p.sees("#refused", "its scopes are metrics")
}
