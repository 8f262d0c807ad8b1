package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestNPMVersion(t *testing.T) {
	for described, want := range map[string]string{
		"v1.2.3":                   "1.2.3",
		"1.2":                      "1.2.0",
		"v2026.01.00":              "2026.1.0",
		"v1.2.3-rc.1":              "1.2.3-rc.1",
		"v1.2.3-14-g0123abc-dirty": "1.2.3-14.g0123abc.dirty",
		"b6daa84":                  "0.11.0-dev.b6daa84",
		"0123456":                  "0.11.0-dev.g0123456",
		"v1.2.3+build..7":          "0.11.0-dev.v1.2.3.build.7",
		"v0.8.0-dev.20261227070800.g0123456-dirty": "0.8.0-dev.20261227070800.g0123456.dirty",
	} {
		if got := npmVersion(numbered(described)); got != want {
			t.Errorf("%s: got %s, want %s", described, got, want)
		}
	}
}

// npmApp dials a server that is no node, so that it gets as far as an error of the SDK.
const npmApp = `import { Client } from "imroute";
/** @param {any} [environment] */
export function dial(environment) {
  const client = new Client({ client: "ann", autoDevice: true, addrs: ["ADDR"], dialTimeout: 60000, environment });
  client.on("state", (s) => {
    if (s.kind !== "closed" || !s.retrying) return;
    console.log(client.user, s.reason, client.inbox.getSnapshot().conversations.length);
    client.close();
  });
  client.connect().catch(() => {});
}
`

// npmHolder ends before it dials.
const npmHolder = `import { Holder } from "imroute/holder";
const holder = new Holder({ addrs: ["127.0.0.1:1"] });
await holder.close();
const bob = holder.hold("bob", { onMessage: (m) => m.reply(m.text) });
await bob.send("ann", "hello").catch((err) => console.log(err.reason));
`

// TestNPMPackage installs the package, and uses it as Node.js, esbuild and TypeScript do.
func TestNPMPackage(t *testing.T) {
	needs(t, "npm", "node")
	tools, err := filepath.Abs("../../../testdata/tools/jslint/node_modules")
	if _, missing := os.Stat(tools); err != nil || missing != nil {
		t.Skip("esbuild, tsc and ws are not installed: make tools")
	}
	noNode := httptest.NewServer(http.NotFoundHandler())
	defer noNode.Close()
	dir := t.TempDir()
	name, err := writeNPM("../../..", "v1.2.3-4-g0123abc", dir)
	if err != nil || name != "imroute-1.2.3-4.g0123abc.tgz" {
		t.Fatal(name, err)
	}
	for file, text := range map[string]string{
		"package.json": `{"type":"module"}`,
		"app.js":       strings.Replace(npmApp, "ADDR", noNode.Listener.Addr().String(), 1),
		"own.js":       `import { dial } from "./app.js"; dial();`,
		"ws.js":        `import { dial } from "./app.js"; import ws from "` + tools + `/ws/index.js"; dial({ WebSocket: ws });`,
		"holder.js":    npmHolder,
		"none.js":      `import { dial } from "./app.js"; try { dial({ WebSocket: undefined }); } catch (err) { console.log(err.message); }`,
	} {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	must(t, dir, nil, "npm", "install", "--offline", "--no-audit", "--no-fund", "--cache", t.TempDir(), "./"+name)
	hasFiles(t, filepath.Join(dir, "node_modules", "imroute"), "README.md")
	must(t, dir, nil, tools+"/.bin/tsc", "--noEmit", "--strict", "--checkJs", "--module", "nodenext", "app.js", "holder.js")
	must(t, dir, nil, tools+"/.bin/esbuild", "--bundle", "--minify", "--outfile=bundle.js", "own.js")
	must(t, dir, nil, "node", "--input-type=module", "--eval", `import { ImrouteTransport } from "imroute/ai";`)
	must(t, dir, nil, tools+"/.bin/esbuild", "--bundle", "--external:react", "--external:ai", "--external:@ai-sdk/react", "imroute/ai/react")
	if bundle, err := os.ReadFile(filepath.Join(dir, "bundle.js")); err != nil || strings.Contains(string(bundle), "finishTimeout") {
		t.Errorf("an app that imports only the client has the holder in its bundle, or no bundle: %v", err)
	}
	const dialed = "ann connection_lost 0"
	for command, want := range map[string]string{
		"node own.js":    dialed,
		"node bundle.js": dialed,
		"node holder.js": "bye",
		"node ws.js":     dialed,
		"node none.js":   "this runtime has no WebSocket",
	} {
		if got := must(t, dir, nil, strings.Fields(command)...); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}
