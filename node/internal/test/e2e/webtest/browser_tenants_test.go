package webtest_test

import (
	"fmt"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/mqtt/mqtttest"
	"imroute/node/internal/mqtt/packet"
	"imroute/node/internal/test/kit/testcluster"
)

// tenantsPage is the console of a node with 300 clients: user-000 to user-199 in the tenant acme, user-100 to user-198
// in globex, and ann in the default tenant.
type tenantsPage struct {
	*tab
	c      *testcluster.Cluster
	sender *client.Client // in acme
}

func TestBrowserConsoleTenants(t *testing.T) {
	browser := startBrowser(t)
	c := testcluster.Start(t, 1, testcluster.WithMQTT)
	addr := c.Nodes[0].Addrs().ClientTCP
	p := tenantsPage{c: c, sender: dial(t, client.Config{Addrs: []string{addr}, Tenant: "acme", Client: "user-000"})}
	connectIn(t, addr, "acme", numbered("user-%03d", 1, 200)...)
	connectIn(t, addr, "globex", numbered("user-%03d", 100, 199)...)
	connectIn(t, addr, "", "ann")
	p.tab = openTab(t, browser, "console", "http://"+c.Nodes[0].Addrs().Admin+"/#clients")

	p.pagesThroughClients()
	p.keepsTheTenantInEveryView()
	p.tracesInATenant()
	p.bansTheRightClient()
	p.namesTheBanThatItLifts()
	p.ignoresSpacesAndQuotes()
}

func numbered(format string, from, before int) (names []string) {
	for i := from; i < before; i++ {
		names = append(names, fmt.Sprintf(format, i))
	}
	return names
}

// chooseTenant takes an option of the console's choice: all, other, or "=" and a name.
func (p *tab) chooseTenant(option string) {
	p.t.Helper()
	p.until(fmt.Sprintf(`document.querySelector('#tenant [value=%q]')`, option))
	p.fill("tenant", option)
	p.eval(`String(document.querySelector("#tenant").dispatchEvent(new Event("change")))`)
	if link, isTenant := `document.querySelector("nav a").hash`, option[0] == '='; isTenant {
		p.gives(link, "#cluster&tenant"+option)
	} else if option == "all" {
		p.gives(link, "#cluster")
	}
}

// open follows a link of the navigation, which has the chosen tenant.
func (p *tab) open(view string) {
	p.t.Helper()
	p.click(fmt.Sprintf(`nav a[href^="#%s"]`, view))
	p.until(fmt.Sprintf("!document.getElementById(%q).hidden", view))
}

// turn follows a link below a list.
func (p *tab) turn(list, link string) {
	p.t.Helper()
	p.sees("#"+list+"-pages", link)
	p.click(fmt.Sprintf(`#%s-pages [data-key=%q]`, list, link))
}

// confirm answers a question of the console with yes.
func (p *tab) confirm(outcome string, question ...string) {
	p.t.Helper()
	for _, part := range question {
		p.sees("#ask[open]", part)
	}
	p.click("#ask-yes")
	p.sees("#said", outcome)
}

// submit replaces the text of a field, and presses Enter.
func (p *tab) submit(id, text string) {
	p.t.Helper()
	p.fill(id, text)
	p.typeInto("#"+id, "\r")
}

func (p tenantsPage) pagesThroughClients() {
	firstRow := all("#online-list tr:first-child td:nth-child(-n+2)", "e.textContent")
	p.sees("#online-note", "1–50 of 300 in all tenants")
	p.gives(firstRow, "ann|(default)")
	p.turn("online", "Next page")
	p.sees("#online-note", "51–100 of 300")
	p.gives(firstRow, "user-049|acme")
	p.turn("online", "Next page")
	p.sees("#online-list", "globex")
	p.pictures("clients")
	p.reload()
	p.turn("online", "Previous page")
	p.sees("#online-note", "51–100 of 300")

	p.chooseTenant("=globex")
	p.sees("#online-note", "1–50 of 99 in tenant globex")
	p.turn("online", "Next page")
	p.sees("#online-note", "51–99 of 99")
	p.gives(all("#online-pages a", "e.textContent"), "First page")
	p.chooseTenant("=")
	p.gives(all("#online-note", "e.textContent"), "1 in the default tenant")

	// An id of one tenant opens its page, and an id of two is listed.
	p.chooseTenant("all")
	p.submit("client", "user-150")
	p.gives(all("#online-list td:nth-child(2)", "e.textContent"), "acme|globex")
	p.submit("client", "user-007")
	p.sees("#one-state", "Online")
	p.gives(all("#tenant", "e.value"), "=acme")
}

func (p tenantsPage) keepsTheTenantInEveryView() {
	ctx, api := p.t.Context(), p.c.Admin
	for _, group := range numbered("team-%03d", 0, 120) {
		must(p.t, p.sender.Join(ctx, group))
	}
	dial(p.t, client.Config{Addrs: []string{p.c.Nodes[0].Addrs().ClientTCP}, Tenant: "acme", Client: "member", Groups: []string{"team-001"}})
	for _, tenant := range []string{"acme", "quiet"} {
		must(p.t, failure(api.Publish(ctx, admin.PublishRequest{Tenant: tenant, Topic: "lamp", Payload: new("of " + tenant), QoS: 1, Retain: true})))
	}
	p.chooseTenant("all")
	p.open("groups")
	p.sees("#groups-note", "none in the default tenant")
	p.sees("#other-tenants", "acme")
	p.pictures("groups-elsewhere")
	p.click("#other-tenants a")
	p.sees("#groups-note", "1–50 of 120 in tenant acme")
	p.turn("groups", "Next page")
	p.sees("#groups-note", "51–100 of 120")
	p.turn("groups", "Next page")
	p.sees("#groups-note", "101–120 of 120")
	p.sees("#group-list", "team-119")
	p.pictures("groups-last")
	p.turn("groups", "Previous page")
	p.sees("#group-list tr", "team-050")

	p.open("mqtt")
	p.sees("#sessions-note", "none in tenant acme")
	p.click("#to-subscriptions")
	p.sees("#topics-note", "1–50 of 120 in tenant acme")
	p.click("#to-retained")
	p.sees("#tree", "of acme")
	p.click("#tree .acts button:last-child")
	p.confirm("The retained message is deleted.", "in tenant acme?", "lamp")
	p.chooseTenant("other")
	p.submit("tenant-name", " quiet ")
	p.sees("#tree", "of quiet")
	p.pictures("retained")
}

func (p tenantsPage) tracesInATenant() {
	p.chooseTenant("all")
	p.open("cluster")
	p.traceWhile("user-001 ", "user-000 to user-001", func() error { return failure(p.sender.Send(p.t.Context(), "user-001", []byte("hi"))) })
	p.eval(`document.querySelector(".search").value = ""`)
	p.typeInto(".search", "user-150\r")
	p.sees("#tenant-dialog[open]", "user-150 is connected in tenant acme and in tenant globex")
	p.click("#tenant-offers button:last-child")
	p.sees(".caption", "Tracing user-150 in tenant globex")
	p.chooseTenant("=acme")
	p.traceWhile("team-001", "user-000 to team-001", func() error {
		return failure(p.sender.SendTo(p.t.Context(), client.ToGroup("team-001"), []byte("hi")))
	})
}

func (p tenantsPage) bansTheRightClient() {
	p.chooseTenant("all")
	p.open("bans")
	p.submit("ban-client", "user-005 ")
	p.sees("#ask", "Connected now: user-005 on n1.")
	p.pictures("ban")
	p.confirm("user-005 is banned in tenant acme. 1 session ended: user-005.", "Ban user-005 in tenant acme?")
	if r, err := p.c.Admin.Route(p.t.Context(), wire.ClientID{Tenant: "acme", ID: "user-005"}, admin.Linearizable, false); err != nil || r.Found {
		p.t.Errorf("the banned client has the route %+v, %v", r, err)
	}
	p.submit("ban-client", "user-150")
	p.sees("#tenant-dialog[open]", "In which tenant is user-150?")
	p.click("#tenant-dialog-no")

	p.chooseTenant("=globex")
	p.sees("#bans-note", "none in tenant globex")
	p.submit("ban-client", "“user-006”")
	p.confirm("No session ended.", "user-006 is not connected in tenant globex, but in tenant acme")

	for _, id := range numbered("bot-%02d", 0, 60) {
		must(p.t, failure(p.c.Admin.Ban(p.t.Context(), wire.ClientID{Tenant: "globex", ID: id}, 0, "")))
	}
	p.sees("#bans-note", "1–50 of 61 in tenant globex")
	p.turn("bans", "Next page")
	p.sees("#ban-list", "user-006")
	p.pictures("bans")
	p.typeInto("#ban-filter", "t-5 ")
	p.sees("#bans-note", "10 in tenant globex")
}

func (p tenantsPage) namesTheBanThatItLifts() {
	for _, id := range []string{"eve", "eve/phone"} {
		must(p.t, failure(p.c.Admin.Ban(p.t.Context(), wire.ClientID{Tenant: "acme", ID: id}, time.Hour, "spam")))
	}
	p.eval(`location.hash = "client=eve/phone&tenant=acme"`)
	p.gives(all("#lifts button", "e.textContent"), "Lift the user’s ban…|Lift the ban…")
	p.click(`#lifts [data-key="eve/phone"]`)
	p.pictures("lift")
	p.confirm("eve/phone stays banned, because the user eve is banned too.", "Lift the ban of eve/phone in tenant acme?", "spam")
	p.gives(all("#lifts button", "e.dataset.key"), "eve")
	p.click("#lifts button")
	p.confirm("eve may log in again.", "Lift the ban of eve in tenant acme?", "with all devices")
	p.gives(all("#lifts button", "e.dataset.key"), "")
}

func (p tenantsPage) ignoresSpacesAndQuotes() {
	p.chooseTenant("all")
	p.open("send")
	p.submit("send-to", "user-001")
	p.sees("#send-result", "That id is connected in tenant acme.")
	p.pictures("send")
	for _, name := range []string{"ann ", "\u00a0“ann”\u200b", "'ann'"} {
		p.submit("send-to", name)
		p.sees("#send-result", "delivered")
	}
	p.submit("send-to", `"ann "`) // the quotes keep the space
	p.sees("#send-result", "offline")

	mqtttest.Connect(p.t, p.c.Nodes[0].MQTTAddr(), packet.Connect{Version: packet.V311, ClientID: "pump"})
	p.open("mqtt")
	p.search("pump ")
	p.gives("location.hash", "#mqtt=sessions&filter=pump")
	p.sees("#session-list", "pump")

	p.chooseTenant("=acme")
	p.open("groups")
	p.submit("group-wanted", " «team-001» ")
	p.sees("#present-list", "user-000")
}
