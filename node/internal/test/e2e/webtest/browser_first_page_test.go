package webtest_test

import (
	"fmt"
	"testing"

	"imroute/testdata/kit/ports"
)

// TestBrowserConsoleOfANewCluster opens each page before anybody has used the cluster.
func TestBrowserConsoleOfANewCluster(t *testing.T) {
	browser := startBrowser(t)
	mqtt := ports.Free(t)
	n := startAlone(t, "--mqtt", mqtt, "--backup-to", t.TempDir()).Nodes[0]
	p := openTab(t, browser, "console", "http://"+n.AdminAddr+"/")
	p.gives(all("#addresses dd", "e.textContent"), fmt.Sprintf("ws://%s/v1/ws|tcp://%s|mqtt://%s", n.ClientWS, n.ClientTCP, mqtt))
	p.gives(all("#to-chat:not([hidden])", "e.href"), "http://"+n.ClientWS+"/")
	p.gives(`Math.abs(Date.now() - Date.parse(document.querySelector("#backup dd")?.textContent)) < 2 * 3600_000`, "true")
	p.gives(all("#no-backup", "e.hidden"), "true")
	p.pictures("first-page")

	const explanations = `[...document.querySelectorAll(".empty")].filter((e) => e.checkVisibility()).length`
	for _, page := range []struct{ address, says, lists string }{
		{"kinds", "when a program declares it", "1"},
		{"groups", "when a client joins it", "1"},
		{"group=tea", "connected and in this group", "2"},
		{"client=ann", "gets a stored message", "1"},
		{"mqtt=sessions", "asks to keep it", "1"},
		{"mqtt=subscriptions", "with a wildcard", "2"},
		{"mqtt=retained", "retain flag", "1"},
		{"bans", "when you ban them", "1"},
		{"keys", "imctl api key create", "1"},
		{"backend", "--webhook URL", "2"},
		{"clients", "imctl client connect", "1"},
	} {
		p.eval(fmt.Sprintf("location.hash = %q", page.address))
		p.sees("body", page.says)
		p.gives(explanations, page.lists)
	}
	p.pictures("empty")
	connect(t, n, "ann")
	p.sees("#online-list", "ann")
	p.gives(explanations, "0")
}
