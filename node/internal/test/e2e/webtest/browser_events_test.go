package webtest_test

import (
	"fmt"
	"net/http/httptest"
	"testing"

	"imroute/node/web"
)

// eventOf plays samples, 2.5 s apart, and returns the oldest event. A sample has the states of n1 to n3, and routes in
// the form ID@NODE#EPOCH. With a third element, it has only their numbers.
const eventOf = `import("/console/events.js").then(({ Events }) => {
	const events = new Events();
	%s.forEach(([states, table, many], turn) => {
		const routes = [...table.matchAll(/(\w+)@(\w+)#(\d+)/g)].map(([, client, node, epoch]) => ({ client, node, epoch, incarnation: "1" }));
		const nodes = states.split(" ").map((state, i) => ({ name: "n" + (i + 1), state, incarnation: "1" }));
		nodes[0].leader = nodes.filter((n) => n.state === "up").length > 1;
		for (const n of nodes) n.ids = routes.filter((r) => r.node === n.name).length;
		events.observe(nodes, many ? null : routes, 2500 * turn);
	});
	return events.lines.at(-1)?.text ?? "";
})`

func TestBrowserEvents(t *testing.T) {
	browser := startBrowser(t)
	site := httptest.NewServer(web.Console())
	t.Cleanup(site.Close)
	p := openTab(t, browser, "console", site.URL+"/console/events.js")
	for _, c := range []struct{ name, samples, want string }{
		{
			"a node stops before any sample has its id",
			`[["up up up", ""], ["up up stopped", "ann@n1#1 bob@n3#2"], ["up up stopped", "ann@n1#1 bob@n2#3"]]`,
			"n3 stopped. 1 id moved to n2 within 5.0 s.",
		},
		{
			"two ids change places after the loss of the majority",
			`[["up up up", "ann@n1#1 bob@n2#2"], ["up stopped stopped", "ann@n1#1 bob@n2#2"], ["up up stopped", "ann@n2#3 bob@n1#4"]]`,
			"n2 stopped and n3 stopped. 1 id moved to n1 within 5.0 s.",
		},
		{
			"a login that bob has given up is committed after the outage, before he returns",
			`[["up up up", "bob@n2#2"], ["up stopped stopped", "bob@n2#2"], ["up up stopped", "bob@n1#3"],
				["up up stopped", ""], ["up up stopped", "bob@n2#4"]]`,
			"n2 stopped and n3 stopped. 1 id returned to n2 within 10.0 s.",
		},
		{
			"the majority is missing for minutes",
			`[["up up up", "bob@n2#2"], ...Array(60).fill(["up stopped stopped", "bob@n2#2"]), ["up stopped up", "bob@n3#3"]]`,
			"n2 stopped and n3 stopped. 1 id moved to n3 within 152.5 s.",
		},
		{
			"a later logout and a much later move are not part of the failover",
			`[["up up up", "bob@n3#1"], ["up up down", "bob@n1#2"], ...Array(20).fill(["up up down", ""]), ["up up down", "bob@n2#3"]]`,
			"n3 was declared down. 1 id moved to n1 within 2.5 s.",
		},
		{"a drained node dies", `[["up up draining", ""], ["up up down", ""]]`, "n3 was declared down."},
		{"a paused node is killed", `[["up up paused", ""], ["up up stopped", ""]]`, "n3 stopped."},
		{
			"another client logs in",
			`[["up up up", "bob@n3#1"], ["up up down", "cat@n1#2"]]`,
			"n3 was declared down. 1 id must move…",
		},
		{
			"numbers do not say who has moved",
			`[["up up up", "bob@n3#1", true], ["up up down", "cat@n1#2", true]]`,
			"n3 was declared down. 1 id added to n1 within 2.5 s.",
		},
	} {
		if got := p.eval(fmt.Sprintf(eventOf, c.samples)); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// captionOf plays the steps of a trace, each in the form MESSAGE EVENT NODE and then a reason or a peer.
const captionOf = `import("/console/path.js").then(({ Paths }) => {
	const paths = new Paths();
	for (const step of %q.split(", ")) {
		const [id, event, node, detail] = step.split(" ");
		const more = event === "arrived" ? { peer: detail, client: "bob", seq: "1" } : { reason: detail };
		paths.add({ id, event, node, from: "ann", to: "lobby", ...more });
	}
	return paths.latest.text;
})`

// TestBrowserPaths has a node, n1, that hangs while ann sends. It reports her first attempt before or after her second.
func TestBrowserPaths(t *testing.T) {
	browser := startBrowser(t)
	site := httptest.NewServer(web.Console())
	t.Cleanup(site.Close)
	p := openTab(t, browser, "console", site.URL+"/console/path.js")
	failed := func(id string) string { return fmt.Sprintf("%s received n1, %[1]s told n1 unavailable", id) }
	stored := func(id string) string {
		return fmt.Sprintf("%s received n2, %[1]s told n2 stored, %[1]s arrived n2 n3", id)
	}
	const path = "ann to lobby: n2 → n3 → n2; n3 stored it on the way."
	for steps, want := range map[string]string{
		failed("a") + ", " + stored("a"):                                           path,
		stored("a") + ", " + failed("a"):                                           path,
		stored("a") + ", " + stored("b") + ", " + failed("a") + ", " + failed("b"): path,
		"a received n2, a told n2 stored, " + failed("a"):                          "ann to lobby: no hop between nodes; stored.",
		failed("a"): "ann to lobby: no hop between nodes; this attempt ended as unavailable.",
	} {
		if got := p.eval(fmt.Sprintf(captionOf, steps)); got != want {
			t.Errorf("%s:\n got %s\nwant %s", steps, got, want)
		}
	}
}
