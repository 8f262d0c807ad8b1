package webtest_test

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"

	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// TestFirefox runs the SDK's stories in Firefox, and one that only Firefox needs.
func TestFirefox(t *testing.T) {
	open := startFirefox(t).open
	t.Run("module", func(t *testing.T) { moduleStory(t, open) })
	t.Run("asks", func(t *testing.T) { asksStory(t, open) })
	t.Run("blocks", func(t *testing.T) { blocksStory(t, open) })
	t.Run("stored", func(t *testing.T) { storedStory(t, open) })
	t.Run("saved", func(t *testing.T) { savedStory(t, open) })
	t.Run("outage", func(t *testing.T) { outageStory(t, open) })
}

var leastOutage = flag.Duration("outage", 0, "the least time for which the node of outageStory stays away")

// outageStory counts the WebSockets that fail while the node is away, because Firefox delays the next one
// for each. The flag -outage=3m makes the outage that long, and also checks the time of the return.
func outageStory(t *testing.T, open opener) {
	c := startAlone(t)
	n := c.Nodes[0]
	elsewhere := httptest.NewServer(sdkPages())
	defer elsewhere.Close()
	p := open(t, elsewhere.URL+"/")
	p.eval(fmt.Sprintf(`import("/v1/imroute.js").then(async ({ Client }) => {
		Object.assign(window, { dials: 0, logins: 0 });
		const Counted = class extends WebSocket {
			constructor(...args) {
				super(...args);
				dials++;
			}
		};
		window.client = new Client({ client: "ida", addrs: [%q], environment: { WebSocket: Counted } });
		const probed = new Promise((resolve) => {
			const { fetch } = window;
			window.fetch = (...args) => fetch(...args).finally(resolve);
		});
		await Promise.all([client.connect(), probed]);
		client.on("state", (s) => (logins += s.kind === "connecting"));
		dials = 0;
		return "";
	})`, n.ClientWS))

	n.Kill(t)
	outage := *leastOutage
	c.Wait(outage)
	wait.Until(t, "seven logins", func() bool { return p.eval("String(logins >= 7)") == "true" })
	if dials, _ := strconv.Atoi(p.eval("String(dials)")); dials > 2+int(outage/time.Minute) {
		t.Errorf("%d WebSockets during the outage", dials)
	}
	n.Start(t)
	n.AwaitReady(t)
	ready := time.Now()
	wait.Until(t, "the client is back", func() bool { return p.eval("client.state.kind") == "connected" })
	took := time.Since(ready)
	t.Logf("back after %v", took)
	if outage > 0 && took > 10*time.Second {
		t.Error("that is more than 10 s")
	}
}

// quietFirefox turns off all that Firefox does on its own.
var quietFirefox = map[string]any{
	"app.normandy.enabled":                       false,
	"app.update.disabledForTesting":              true,
	"browser.newtabpage.enabled":                 false,
	"browser.region.network.url":                 "",
	"browser.safebrowsing.downloads.enabled":     false,
	"browser.safebrowsing.malware.enabled":       false,
	"browser.safebrowsing.phishing.enabled":      false,
	"browser.search.update":                      false,
	"datareporting.healthreport.uploadEnabled":   false,
	"datareporting.policy.dataSubmissionEnabled": false,
	"datareporting.usage.uploadEnabled":          false,
	"dom.push.connection.enabled":                false,
	"extensions.getAddons.cache.enabled":         false,
	"extensions.systemAddon.update.enabled":      false,
	"extensions.update.enabled":                  false,
	"media.gmp-manager.updateEnabled":            false,
	"network.captive-portal-service.enabled":     false,
	"network.connectivity-service.enabled":       false,
	"network.dns.disablePrefetch":                true,
	"network.manage-offline-status":              false,
	"network.proxy.allow_bypass":                 false,
	"network.proxy.failover_direct":              false,
	"network.trr.mode":                           5,
	"services.settings.server":                   "data:,#remote-settings-dummy/v1",
	"toolkit.telemetry.enabled":                  false,
}

// firefoxProfile returns a new profile. Whatever Firefox still wants from other machines ends at a
// proxy that refuses it.
func firefoxProfile(t *testing.T) string {
	refuser := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(refuser.Close)
	port := refuser.Listener.Addr().(*net.TCPAddr).Port
	viaProxy := map[string]any{
		"network.proxy.type": 1, "network.proxy.http": "127.0.0.1", "network.proxy.http_port": port,
		"network.proxy.ssl": "127.0.0.1", "network.proxy.ssl_port": port,
	}
	var prefs []byte
	for _, set := range []map[string]any{quietFirefox, viaProxy} {
		for name, value := range set {
			prefs = fmt.Appendf(prefs, "user_pref(%q, %#v);\n", name, value)
		}
	}
	dir := profileDir(t)
	if err := os.WriteFile(filepath.Join(dir, "user.js"), prefs, 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// firefox is a browser that follows commands of WebDriver BiDi, one at a time.
type firefox struct {
	ws     *websocket.Conn
	lastID int
}

// startFirefox starts a browser that ends with the test. Without Firefox it skips the test.
func startFirefox(t *testing.T) *firefox {
	t.Helper()
	tier.Long(t, "needs Firefox")
	path, err := exec.LookPath("firefox-esr")
	if err != nil {
		path, err = exec.LookPath("firefox")
	}
	if err != nil {
		t.Skip("no Firefox here: `make tools` installs firefox-esr")
	}
	dir := firefoxProfile(t)
	cmd := exec.CommandContext(t.Context(), path, "--headless", "--no-remote", "--profile", dir, "--remote-debugging-port", "0")
	cmd.Env = append(os.Environ(), "HOME="+dir, "MOZ_CRASHREPORTER_DISABLE=1", "MOZ_REMOTE_SETTINGS_DEVTOOLS=1")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed

	f := &firefox{}
	wait.For(t, "Firefox", func() error {
		var server struct {
			Port int `json:"ws_port"`
		}
		b, err := os.ReadFile(filepath.Join(dir, "WebDriverBiDiServer.json"))
		if err = errors.Join(err, json.Unmarshal(b, &server)); err == nil {
			f.ws, _, err = websocket.Dial(t.Context(), fmt.Sprintf("ws://127.0.0.1:%d/session", server.Port), nil)
		}
		return err
	})
	t.Cleanup(func() { _ = f.ws.CloseNow() })
	f.ws.SetReadLimit(1 << 20)
	f.call(t, "session.new", params{"capabilities": params{}})
	return f
}

type params map[string]any

// answer has the fields of all results that the tests read.
type answer struct {
	Context          string
	Result           struct{ Value any }
	ExceptionDetails *struct{ Text string }
}

// call sends a command. The session subscribes to no events, so the next message is its answer.
func (f *firefox) call(t *testing.T, method string, p params) answer {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	f.lastID++
	var reply struct {
		Error, Message string
		Result         answer
	}
	err := wsjson.Write(ctx, f.ws, params{"id": f.lastID, "method": method, "params": p})
	if err == nil {
		err = wsjson.Read(ctx, f.ws, &reply)
	}
	if err != nil || reply.Error != "" {
		t.Fatalf("%s: %v %s %s", method, err, reply.Error, reply.Message)
	}
	return reply.Result
}

type firefoxTab struct {
	*firefox
	t      *testing.T
	id     string
	closer func() // may be called twice
}

func (f *firefox) open(t *testing.T, url string) page {
	id := f.call(t, "browsingContext.create", params{"type": "tab"}).Context
	closer := sync.OnceFunc(func() { f.call(t, "browsingContext.close", params{"context": id}) })
	t.Cleanup(closer)
	f.call(t, "browsingContext.navigate", params{"context": id, "url": url, "wait": "complete"})
	return firefoxTab{f, t, id, closer}
}

func (p firefoxTab) reload() {
	p.t.Helper()
	p.call(p.t, "browsingContext.reload", params{"context": p.id, "wait": "complete"})
}

func (p firefoxTab) close() { p.closer() }

func (p firefoxTab) eval(js string) string {
	p.t.Helper()
	a := p.call(p.t, "script.evaluate", params{"expression": js, "target": params{"context": p.id}, "awaitPromise": true})
	if a.ExceptionDetails != nil {
		p.t.Fatalf("%s: %s", js, a.ExceptionDetails.Text)
	}
	return fmt.Sprint(a.Result.Value)
}
