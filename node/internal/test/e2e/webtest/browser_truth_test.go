package webtest_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"testing"

	"imroute/mesh/wire"
	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/web"
)

// supportPage is the console of an operator who looks into the trouble of single users.
type supportPage struct {
	*tab
	api  *admin.Client
	addr string // for clients
}

// TestBrowserConsoleTellsTheTruth covers situations in which the obvious answer of a page would mislead an operator.
func TestBrowserConsoleTellsTheTruth(t *testing.T) {
	browser := startBrowser(t)
	c := testcluster.Start(t, 1)
	addrs := c.Nodes[0].Addrs()
	p := supportPage{openTab(t, browser, "console", "http://"+addrs.Admin+"/#bans"), c.Admin, addrs.ClientTCP}
	p.asksForTheTenantOfAnOfflineID()
	p.namesTheBanThatItReplaces()
	p.showsTheBansOfDevices()
	p.explainsABlock()
	p.tellsSimilarNamesApart()
	p.knowsAnUnusedGroup()
}

// answerTenant answers the question in which tenant a name is.
func (p *tab) answerTenant(name, tenant string) {
	p.t.Helper()
	p.sees("#tenant-dialog[open]", "In which tenant is "+name+"?")
	p.submit("tenant-name", tenant)
}

// visit opens an address of the console.
func (p *tab) visit(address string) {
	p.t.Helper()
	p.eval(fmt.Sprintf("location.hash = %q", address))
}

func (p supportPage) asksForTheTenantOfAnOfflineID() {
	p.sees("#bans-note", "none in all tenants")
	p.submit("ban-client", "eve")
	p.answerTenant("eve", "acme")
	p.confirm("eve is banned in tenant acme.", "Ban eve in tenant acme?")
	p.sees("#ban-list", "acme")

	p.open("clients")
	p.submit("client", "eve")
	p.sees("#tenant-dialog[open] #tenant-offers", "acme")
	p.pictures("which-tenant")
	p.click("#tenant-offers button")
	p.matches("#one-facts", `(?s)acme.*Banned`)

	// The default tenant is a choice too, and the console does not ask again.
	p.chooseTenant("all")
	p.open("clients")
	p.submit("client", "eve")
	p.answerTenant("eve", "")
	p.gives(all("#tenant", "e.value"), "=")
	p.sees("#one-facts", "(default)")
	p.open("clients")
	p.submit("client", "mallory")
	p.sees("#one-name", "mallory")
}

func (p supportPage) namesTheBanThatItReplaces() {
	p.open("bans")
	p.submit("ban-client", "`mallory`s")
	p.sees("#ask[open]", "Ban `mallory`s in the default tenant?")
	p.fill("ask-ttl", "0", "ask-reason", "fraud")
	p.confirm("`mallory`s is banned")

	p.submit("ban-client", "`mallory`s")
	p.sees("#ask[open]", "Replace the ban of `mallory`s in the default tenant?")
	p.sees("#ask-text", "already banned permanently (fraud)")
	p.gives(all("#ask-ttl, #ask-reason", "e.value"), "3600|")
	p.pictures("replace-ban")
	p.click("#ask-no")
	bans, err := p.api.Bans(p.t.Context(), new(""))
	if err != nil || len(bans) != 1 || bans[0].Ends != nil || bans[0].Reason != "fraud" {
		p.t.Errorf("after a cancelled question the bans are %+v, %v", bans, err)
	}

	p.submit("ban-client", "`mallory`s/phone")
	p.sees("#ask[open]", "The user `mallory`s is banned permanently (fraud)")
	p.click("#ask-no")
}

func (p supportPage) showsTheBansOfDevices() {
	phone := wire.ClientID{ID: "ann/phone"}
	must(p.t, failure(p.api.Ban(p.t.Context(), phone, 0, "stolen")))
	p.visit("client=ann&tenant=")
	p.matches("#one-facts", `ann/phone is banned\s+permanently \(stolen\)`)
	p.click("#lifts button")
	p.sees("#ask[open]", "Lift the ban of ann/phone")

	// A refusal that begins with an id keeps its case.
	must(p.t, p.api.Unban(p.t.Context(), phone))
	p.confirm("ann/phone is not banned")
}

func (p supportPage) explainsABlock() {
	connectIn(p.t, p.addr, "", "cat")
	must(p.t, p.api.Block(p.t.Context(), wire.ClientID{ID: "cat"}, "dan"))
	p.open("send")
	p.fill("send-from", "dan")
	p.submit("send-to", "cat")
	p.sees("#send-result", "offline: cat blocks dan")
	p.submit("send-to", "nobody")
	p.sees("#send-result", "offline: nobody is connected under that name")
	p.click("#send-keep")
	p.submit("send-to", "cat")
	p.sees("#send-result", "stored: but never delivered, because cat blocks dan")
}

func (p supportPage) tellsSimilarNamesApart() {
	connectIn(p.t, p.addr, "", "bob", "bob ", "bo\u200bb", "bo  b")
	p.open("clients")
	p.find("bo")
	p.gives(`[...document.querySelectorAll("#online-list a")].map((a) => a.innerText).sort().join("|")`, `"bo  b"|"bo\u{200b}b"|"bob "|bob`)
	p.pictures("similar-names")
	p.click(`#online-list a[title="bob "]`)
	p.sees("#one-name", `"bob "`)
	p.click("#kick")
	p.confirm(`"bob " was kicked`, `Kick "bob " in the default tenant?`)
}

func (p supportPage) knowsAnUnusedGroup() {
	p.visit("group=tea&tenant=")
	p.sees("#group-state", "There is no such group")
	p.pictures("no-group")
	must(p.t, p.api.SetMuted(p.t.Context(), "", "tea", "dan", true))
	p.sees("#group-facts", "dan")
	p.sees("#group-state", "")

	dial(p.t, client.Config{Addrs: []string{p.addr}, Client: "fay", Groups: []string{"coffee"}})
	p.visit("group=coffee&tenant=")
	p.sees("#present-list", "fay")
	p.sees("#group-state", "")
}

// TestBrowserConsoleLinksAStuckID waits until health reports a handler that hangs.
func TestBrowserConsoleLinksAStuckID(t *testing.T) {
	browser := startBrowser(t)
	c := testcluster.Start(t, 1)
	ctx, n := t.Context(), c.Nodes[0]
	must(t, n.Declare(ctx, node.Kind{Pattern: "order-*", Open: func(context.Context, *node.Held) (node.Handler, error) {
		return node.Handler{Message: func(node.Message) { <-ctx.Done() }}, nil
	}}))
	odd := "order-3: `imctl` " + markup
	for _, id := range []string{"order-2", odd} {
		must(t, failure(c.Admin.Send(ctx, admin.SendRequest{To: id, Payload: new("pay"), Keep: true, TimeoutMS: 60_000})))
	}
	p := openTab(t, browser, "console", "http://"+n.Addrs().Admin+"/")
	p.gives(all(".findings a", "e.innerText"), odd+"|order-2")
	p.pictures("stuck")
	p.click(".findings a")
	p.sees("#one-name", odd)
	p.sees("#one-state", "Online")
}

// TestBrowserFindings has the forms of names that the texts of health use.
func TestBrowserFindings(t *testing.T) {
	browser := startBrowser(t)
	site := httptest.NewServer(web.Console())
	t.Cleanup(site.Close)
	p := openTab(t, browser, "console", site.URL+"/console/findings.js")
	const draw = `import("/console/findings.js").then(({ drawFinding }) => {
		const li = document.createElement("li");
		drawFinding(li, %q);
		return [...li.children].map((e) => e.textContent).concat([...li.querySelectorAll("a")].map((a) => a.hash)).join("|");
	})`
	for text, want := range map[string]string{
		"jobs are set aside: 300. Retry them":                                        "jobs are set aside: 300|Retry them",
		"n1 is down: start it with `imctl serve`":                                    "n1 is down|start it with imctl serve",
		fmt.Sprintf("the id %q fails", wire.ClientID{Tenant: "acme", ID: "a/b"}):     "the id a/b fails||#client=a%2Fb&tenant=acme",
		fmt.Sprintf("the id %q fails", wire.ClientID{ID: "a:b"}):                     "the id a:b fails||#client=a%3Ab",
		fmt.Sprintf("the id %q fails", wire.ClientID{ID: "a\u200b\\"}):               `the id "a\u{200b}\" fails||#client=a%E2%80%8B%5C`,
		fmt.Sprintf("the kind %q has no instance: start one", "order-*"):             "the kind order-* has no instance|start one|#pattern=order-*",
		fmt.Sprintf("the certificate %q expires: renew it", "id \"x\": `imctl` too"): "the certificate \"id \\\"x\\\": `imctl` too\" expires|renew it",
	} {
		if got := p.eval(fmt.Sprintf(draw, text)); got != want {
			t.Errorf("%s is drawn as\n%s, want\n%s", text, got, want)
		}
	}
}
