package webtest_test

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/test/faults"
)

const reactScripts = "../../../../../testdata/react"

// TestReactNative compiles the SDK for Hermes, and runs the manual's example with React Native's globals.
func TestReactNative(t *testing.T) {
	runReactScript(t, "native.cjs")
}

// TestReactComponents renders the manual's components on a server, hydrates them, and uses them under StrictMode.
func TestReactComponents(t *testing.T) {
	runReactScript(t, "components.cjs")
}

// runReactScript runs a script against one node, and carries out the requests of its driver.cjs.
func runReactScript(t *testing.T, name string) {
	t.Helper()
	needsNode(t)
	if _, err := os.Stat(filepath.Join(reactScripts, "node_modules")); err != nil {
		t.Skip(`React is not installed: run "make tools-react"`)
	}
	runWithNode(t, filepath.Join(reactScripts, name))
}

func runWithNode(t *testing.T, path string) {
	t.Helper()
	timings := faults.DefaultTimings()
	timings.Idle = 10 * time.Minute // no heartbeat finds a dead connection before the script gives up
	n := faults.Start(t, faults.Options{Nodes: 1, Timings: timings}).Nodes[0]
	if _, err := n.Admin().SetGroup(t.Context(), "desk", admin.GroupChange{Access: "members"}); err != nil {
		t.Fatal(err)
	}
	s := startScriptAt(t, path, n.ClientWS, t.TempDir())
	for request := s.ask(nil); request != "ok"; request = s.ask("done") {
		switch request {
		case "kill":
			n.Kill(t)
		case "start":
			n.Start(t)
			n.AwaitReady(t)
		case "admit":
			if err := n.Admin().AddMember(t.Context(), "desk", wire.ClientID{ID: "ann"}); err != nil {
				t.Fatal(err)
			}
		case "import":
			var empty admin.ImportRequest
			for i := range 40 {
				m := admin.ImportedMessage{
					Key: strconv.Itoa(i), From: "bot", Kind: wire.ToUser, To: "readsContinuations", Time: time.Unix(1, 0), Payload: new(""),
				}
				empty.Messages = append(empty.Messages, m)
			}
			must(t, failure(n.Admin().Import(t.Context(), empty)))
		default:
			t.Fatal(request)
		}
	}
}
