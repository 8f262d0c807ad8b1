package webtest_test

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/wait"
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
	operator, err := admin.NewClient(admin.ClientConfig{
		Addrs: []string{"https://" + n.Addrs().Admin}, TLS: &tls.Config{InsecureSkipVerify: true}, Token: strings.TrimSpace(string(token)),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer operator.Close()

	p := openTab(t, browser, "console", "https://"+n.Addrs().Admin+"/")
	logIn := func(key string) {
		t.Helper()
		p.sees("#door h2", "Log in")
		p.typeInto("#token", key+"\r")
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
	p.sees("#refused", "no member of this cluster has made that token")
	p.pictures("refused")
	logIn(string(token))
	p.sees("#nodes", "n1")
	if got := hidden(); got != "#online #one-acts" {
		t.Errorf("an operator does not see %s", got)
	}
	hasTabs("Cluster Clients Kinds Groups MQTT Bans API keys Back end Send")
	p.sees("#addresses", n.Addrs().ClientTCP)
	p.gives(all("#to-chat, #no-backup", "e.checkVisibility()"), "false|true")
	made := createKey(t, p, operator)
	p.click("#leave")

	logIn(made)
	p.sees("#caller", markup)
	hasTabs("Clients MQTT Bans Send")
	addBan(t, p, operator)
	p.click(`nav a[href="#mqtt"]`)
	p.sees("#mqtt", "Publish")
	if got := strings.TrimSpace(p.text("#mqtt")); got != "Publish…" {
		t.Errorf("a key that may only send sees %q of MQTT", got)
	}
	p.eval(`location.hash = ""`) // the next key begins with its first tab
	p.click("#leave")

	reader := newKey(nil, "read")
	logIn(reader.Key)
	p.sees("#caller", "read")
	p.sees("#nodes", "n1")
	if got := hidden(); got != "#nodes button #online #one-acts" {
		t.Errorf("a key that may only read does not see %s", got)
	}
	hasTabs("Cluster Clients Kinds Back end")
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
	p.typeInto("#client", "ann\r")
	p.sees("#one-state", "Offline")
	p.sees("#one-facts", acme)
	if got := hidden(); got != "#nodes #nodes button #online" {
		t.Errorf("a key for the clients of a tenant does not see %s", got)
	}
	hasTabs("Clients Bans")
	p.gives(all("#tenant", "[e.value, e.disabled]"), "=acme,true")
	if p.eval(`String(document.querySelector("#talks").checkVisibility())`) != "false" {
		t.Error("a key without the scope history sees conversations")
	}
	p.click("#leave")

	logIn(newKey(&acme, "history").Key)
	p.sees("#caller", "history")
	p.sees("#talks-note", "none is stored")
	p.click("#leave")

	// This key cannot search the tenants, so the console asks for one.
	logIn(newKey(nil, "kick").Key)
	p.sees("#caller", "kick")
	p.visit("bans")
	p.sees("#bans-note", "in all tenants")
	p.submit("ban-client", "fay")
	p.answerTenant("fay", "globex")
	p.confirm("fay is banned in tenant globex.", "Ban fay in tenant globex?")
	p.open("clients")
	p.submit("client", "fay")
	p.answerTenant("fay", "globex")
	p.sees("#one-facts", "Banned")
	p.click("#leave")

	logIn(newKey(nil, "history").Key)
	p.sees("#caller", "history")
	p.visit("pattern=*")
	p.sees("#kind-jobs-note", "none")
	p.visit("clients")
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
	hasTabs("MQTT Send")
	p.click("#leave")

	logIn(newKey(nil, "metrics").Key)
	p.sees("#refused", "its scopes are metrics")
}

// createKey makes a key for the tenant acme in the console, and returns it.
func createKey(t *testing.T, p *tab, operator *admin.Client) string {
	p.click(`nav a[href="#keys"]`)
	p.sees("#keys-note", "none")
	p.click("#key-open")
	var scopes []string
	for _, name := range (^wire.Scope(0)).Names() {
		if !strings.HasPrefix(name, "scope_") {
			scopes = append(scopes, name)
		}
	}
	slices.Sort(scopes)
	offered := p.eval(`[...document.querySelectorAll("#key-scopes input")].map((box) => box.value).sort().join()`)
	if offered != strings.Join(scopes, ",") {
		t.Errorf("the form offers the scopes %s, want %s", offered, scopes)
	}
	p.fill("key-name", markup, "key-reach", "one", "key-tenant", "acme", "key-ttl", "86400")
	p.eval(`String(document.querySelector("#key-reach").dispatchEvent(new Event("change")))`)
	p.click("#key-yes")
	p.sees("#key-refused", "no scope is given")
	p.click(`#key-scopes [value="send"]`)
	p.click(`#key-scopes [value="kick"]`)
	p.pictures("new-key")
	p.click("#key-yes")
	p.sees("#secret-key", admin.KeyPrefix)
	key := p.text("#secret-key")
	p.pictures("secret")
	p.click("#secret-done")
	p.sees("#key-list", "send, kick")
	wait.Until(t, "the page forgets the key", func() bool { return !strings.Contains(p.eval("document.body.textContent"), key) })

	keys, err := operator.APIKeys(t.Context())
	if err != nil || len(keys) != 1 || keys[0].Tenant == nil || *keys[0].Tenant != "acme" || keys[0].Expires == nil {
		t.Errorf("keys: %+v, %v", keys, err)
	}
	return key
}

// addBan bans a device that has never connected, with a key for the tenant acme.
func addBan(t *testing.T, p *tab, operator *admin.Client) {
	p.click(`nav a[href="#bans"]`)
	p.sees("#bans-note", "none")
	for _, try := range [][2]string{{"a/b/c", "want USER or USER/DEVICE"}, {"eve/" + markup, "is banned"}} {
		p.fill("ban-client", try[0])
		p.click("#add-ban button")
		p.sees("#ask[open]", "Ban "+try[0]+" in tenant acme?")
		p.fill("ask-reason", "spam")
		p.click("#ask-yes")
		p.sees("#said", try[1])
	}
	p.sees("#ban-list", "eve/"+markup)
	p.pictures("new-ban")
	bans, err := operator.Bans(t.Context(), nil)
	if err != nil || len(bans) != 1 || bans[0].Tenant != "acme" || bans[0].Reason != "spam" || bans[0].Ends == nil {
		t.Errorf("bans: %+v, %v", bans, err)
	}
}
