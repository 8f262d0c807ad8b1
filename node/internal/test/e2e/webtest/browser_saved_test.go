package webtest_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/test/faults"
	"imroute/node/web"
	"imroute/testdata/kit/wait"
)

func TestBrowserSaved(t *testing.T) { savedStory(t, inChromium(t)) }

// savedStory runs the guide's app with a storage in three tabs.
func savedStory(t *testing.T, open opener) {
	n := startAlone(t).Nodes[0]
	users := 0
	run := func(name, setUp string, story func(*savedApp)) {
		users++
		t.Run(name, func(t *testing.T) { story(startSavedApp(t, open, n, fmt.Sprint("ann", users), setUp)) })
	}
	const withoutLocks = `Object.defineProperty(navigator, "locks", { value: undefined });`
	const withoutGoodbye = `addEventListener("pagehide", () => (BroadcastChannel.prototype.postMessage = () => {}));`
	const blocked = `Object.defineProperty(window, "localStorage", { get() { throw new DOMException("denied", "SecurityError"); } });`
	run("unsent", "", unsentStory)
	run("unsent without Web Locks", withoutLocks, unsentStory)
	run("unsent without Web Locks or a last notice", withoutLocks+withoutGoodbye, unsentStory)
	run("frozen tab", "", frozenTabStory)
	run("chats", "", savedChatsStory)
	run("ban", "", banStory)
	run("signed out", "", signedOutStory)
	run("erasure", "", erasureStory)
	run("logout", "", logoutStory)
	run("blocked storage", blocked, func(a *savedApp) {
		p := a.openTab()
		p.eval(`write("bob", "hello")`)
		a.await(p, `texts("bob")`, "hello")
		a.await(p, `logOut().then(() => client.error.reason)`, "bye")
	})
}

func unsentStory(a *savedApp) {
	one, two, three := a.openTab(), a.openTab(), a.openTab()
	for _, p := range []page{one, two, three} {
		a.await(p, `client.state.kind`, "connected")
	}
	// If this tab saved its thread, the others would recognize the stored message too.
	three.eval(`((save) => (Storage.prototype.setItem = function (key, value) {
		if (!key.startsWith("imroute.views.")) save.call(this, key, value);
	}))(Storage.prototype.setItem), ""`)
	three.eval(`((post) => (BroadcastChannel.prototype.postMessage = function (notice) {
		if (notice.type !== "views") post.call(this, notice);
	}))(BroadcastChannel.prototype.postMessage), ""`)
	one.eval(`(window.isDeaf = true), write("bob", "stored")`) // its result is lost
	a.await(three, `texts("bob")`, "stored")
	a.goOffline(one, two, three)
	one.eval(`write("bob", "one")`)
	two.eval(`write("cat", "two")`)
	three.eval(`write("dan", "three")`)

	two.reload()
	a.await(two, `unsent()`, "two")
	three.close() // first, because it would recognize the stored message
	one.close()
	a.await(two, `unsent()`, "one,stored,three,two")
	two.close()
	four := a.openTab()
	a.await(four, `unsent()`, "one,stored,three,two")
	five, six := a.openTab(), a.openTab()
	six.eval(`write("eve", "six")`) // not to dan, because the messages of different tabs have no order
	six.close()

	a.isDown.Store(false)
	for _, p := range []page{four, five} {
		a.await(p, `[texts("bob"), texts("cat"), texts("dan"), texts("eve"), unsent()].join("|")`, "stored,one|two|three|six|")
	}
	a.await(four, `Object.keys(localStorage).filter((key) => key.startsWith("imroute.outbox.")).join()`, "")
}

// frozenTabStory plays a tab that waits for the lock of another, and is frozen when it gets it.
func frozenTabStory(a *savedApp) {
	writer, frozen := a.openTab(), a.openTab()
	a.await(writer, `client.state.kind`, "connected") // so that no login is on its way
	a.goOffline(writer)
	key := "imroute.outbox.:" + writer.eval(`client.id`)
	frozen.eval(fmt.Sprintf(`client.close().then(() =>
		(navigator.locks.request(%q, { mode: "shared" }, () => new Promise(() => {})).catch(() => {}), ""))`, key))
	writer.eval(`write("bob", "hello")`)
	writer.close()
	a.await(frozen, `saved().includes("hello")`, "true")
	a.isDown.Store(false)
	a.await(a.openTab(), `texts("bob")`, "hello")
}

func savedChatsStory(a *savedApp) {
	var tabs []page
	for _, other := range []string{"bob", "cat", "dan"} {
		p := a.openTab()
		a.receive(p, other, "early-"+other)
		a.receive(p, other, "late-"+other)
		a.await(p, `localStorage.getItem("imroute.views.:" + client.user)?.includes("early-`+other+`")`, "true")
		tabs = append(tabs, p)
	}
	tabs[0].close()
	tabs[2].eval(`asUser("bob", (bob) => bob.recall(client.user, "1"))`)
	a.await(tabs[2], `saved().includes("early-bob")`, "false")
	a.goOffline(tabs[1:]...)
	a.await(a.openTab(), `[texts("bob"), texts("cat"), texts("dan")].join("|")`, ",late-bob|early-cat,late-cat|early-dan,late-dan")
}

func banStory(a *savedApp) {
	tabs := a.openTabsWithSecret()
	a.goOffline(tabs...)
	tabs[0].eval(`write("cat", "mine")`)
	must(a.t, failure(a.node.Admin().Ban(a.t.Context(), wire.ClientID{ID: a.user}, 0, "deleted")))
	tabs[1].reload()
	a.await(tabs[1], `texts("bob")`, "secret") // an outage erases nothing

	a.isDown.Store(false)
	for _, p := range tabs {
		a.await(p, `client.error?.reason + ":" + texts("bob")`, "kicked:")
		a.await(p, `client.close().then(() => [saved().includes("secret"), saved().includes("mine")].join())`, "false,true")
	}
}

// signedOutStory ends the user's session at the back end, so that no node gets to refuse the user.
func signedOutStory(a *savedApp) {
	tabs := a.openTabsWithSecret()
	a.goOffline(tabs...)
	a.isSignedOut.Store(true)
	for _, p := range tabs {
		a.await(p, `[client.error?.reason, texts("bob"), saved().includes("secret")].join()`, "forbidden,,false")
	}
}

func logoutStory(a *savedApp) {
	tabs := a.openTabsWithSecret()
	for _, p := range tabs {
		p.eval(`(window.isDeaf = true), write("cat", "unsent")`)
	}
	a.await(tabs[0], `logOut().then(() => "done")`, "done")
	if !a.isSignedOut.Load() {
		a.t.Error("the back end still has the session")
	}
	for _, p := range tabs {
		a.await(p, `[client.error?.reason, document.title, saved()].join()`, "bye,login,")
	}
}

func erasureStory(a *savedApp) {
	tabs := a.openTabsWithSecret()
	a.goOffline(tabs...)
	for _, p := range tabs {
		p.eval(`write("cat", "unsent")`)
	}
	tabs[2].close()
	tabs[0].eval(`localStorage.setItem("imroute.outbox.:" + client.user + "/of-0.7.0", '{"version":1,"unsent":[]}') ?? ""`)
	a.await(tabs[0], `leave().then(() => "done")`, "done")
	a.await(tabs[1], `saved()`, "")

	tabs[0].reload() // a new login, which saves again
	tabs[1].eval(`write("bob", "later")`)
	a.await(tabs[1], `[/later/.test(saved()), /"payload":"(unsent|secret)"/.test(saved())].join()`, "true,false")
	a.isDown.Store(false)
	a.await(tabs[0], `client.state.kind`, "connected")
	a.await(tabs[1], `unsent()`, "")
	a.await(tabs[0], `leave().then(() => "done")`, "done")
	a.receive(tabs[1], "dan", "last")
	a.await(tabs[1], `client.close().then(saved)`, "")
}

// savedApp is a site with the guide's app for one user. No tab can log in while its back end is down.
type savedApp struct {
	t    *testing.T
	open opener
	node *faults.Node
	user string
	url  string

	isDown, isSignedOut atomic.Bool
}

const savedAppPage = `<!doctype html><script type="module">
import { Client, ImrouteError, codes } from "/v1/imroute.js";
const addrs = [%q], user = %q, sockets = [];
const showLoginPage = () => (document.title = "login");
%s
window.WebSocket = class extends WebSocket {
	constructor(...args) {
		super(...args);
		sockets.push(this);
		this.addEventListener("message", (e) => window.isDeaf && e.stopImmediatePropagation());
	}
};
%s
client.connect().catch(() => {});
const thread = (to) => (client.inbox.thread(to).subscribe(() => {}), client.inbox.thread(to));
Object.assign(window, {
	leave,
	logOut,
	write: (to, text) => thread(to).enqueue(text),
	texts: (to) => thread(to).getSnapshot().messages.map((m) => m.text).join(),
	unsent: () => client.inbox.unsent.getSnapshot().map((m) => m.text).sort().join(),
	saved: () => Object.values(localStorage).join(),
	cut: () => sockets.map((socket) => socket.close()).join(),
	async asUser(name, act) {
		const other = new Client({ addrs, client: name });
		await other.connect();
		await act(other);
		await other.close();
		return "";
	},
	client,
});
</script>`

func startSavedApp(t *testing.T, open opener, n *faults.Node, user, setUp string) *savedApp {
	guide, err := os.ReadFile("../../../../../docs/build/web-sdk.md")
	must(t, err)
	var code []string
	for _, part := range []string{`(?ms)^async function tokenSource.*?^}`, `(?ms)^function openStorage.*?^async function logOut.*?^}`} {
		code = append(code, string(regexp.MustCompile(part).Find(guide)))
	}
	a := &savedApp{t: t, open: open, node: n, user: user}
	mux := http.NewServeMux()
	mux.Handle("GET /v1/", web.Handler(web.Config{}))
	mux.HandleFunc("GET /login-token", func(w http.ResponseWriter, _ *http.Request) {
		if a.isSignedOut.Load() {
			w.WriteHeader(http.StatusUnauthorized)
		} else if a.isDown.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprint(w, "any") // development mode
	})
	mux.HandleFunc("POST /logout", func(http.ResponseWriter, *http.Request) { a.isSignedOut.Store(true) })
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, savedAppPage, n.ClientWS, user, setUp, strings.Join(code, "\n"))
	})
	site := httptest.NewServer(mux)
	t.Cleanup(site.Close)
	a.url = site.URL + "/"
	return a
}

func (a *savedApp) openTab() page { return a.open(a.t, a.url) }

func (a *savedApp) openTabsWithSecret() []page {
	tabs := []page{a.openTab(), a.openTab(), a.openTab()}
	a.receive(tabs[0], "bob", "secret")
	for _, p := range tabs {
		a.await(p, `[texts("bob"), client.state.kind, /"threads".*secret/.test(saved())].join()`, "secret,connected,true")
	}
	return tabs
}

// await waits until an expression has a value in a tab.
func (a *savedApp) await(p page, js, want string) {
	a.t.Helper()
	wait.For(a.t, js, func() error {
		if got := p.eval("Promise.resolve(" + js + ").then(String)"); got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

func (a *savedApp) receive(p page, from, text string) {
	a.t.Helper()
	p.eval(fmt.Sprintf(`asUser(%q, (other) => other.send(client.user, %q, { keep: true, timeout: 60000 }))`, from, text))
	a.await(p, fmt.Sprintf(`texts(%q).endsWith(%q)`, from, text), "true")
}

func (a *savedApp) goOffline(tabs ...page) {
	a.t.Helper()
	a.isDown.Store(true)
	for _, p := range tabs {
		p.eval(`cut()`)
		a.await(p, `client.state.kind === "connected"`, "false")
	}
}
