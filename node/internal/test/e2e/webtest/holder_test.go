package webtest_test

import (
	"bufio"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/internal/test/faults"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
)

var holderSecret = base64.StdEncoding.EncodeToString([]byte("a secret of the holders' tests, with 32 bytes or more"))

// TestHolderModule runs the holder against a played node, in virtual time.
func TestHolderModule(t *testing.T) {
	needsNode(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for _, file := range []string{"holder_test.mjs", "holder_scale_test.mjs", "calls_test.mjs", "resume_test.mjs", "signer_test.mjs"} {
		if out, err := exec.CommandContext(ctx, "node", "--no-warnings", "--expose-gc", "testdata/"+file).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", file, err, out)
		}
	}
}

// TestHolderAtNode uses one node that requires tokens.
func TestHolderAtNode(t *testing.T) {
	needsNode(t)
	keysFile, privateKeys := writeClientKeys(t)
	n := startAlone(t, "--dev=false", "--client-keys", keysFile).Nodes[0]
	s := startScriptAt(t, "testdata/holder_cluster.mjs", n.ClientWS)
	for kid, key := range privateKeys {
		s.story(t, "signs", key, kid)
	}
	for _, kid := range []string{"", "HS512", "raw"} {
		s.story(t, "signsWithFile", keysFile, kid)
	}
	t.Run("guide", func(t *testing.T) { runOwnServers(t, n) })
	s.story(t, "holdsMany", holderSecret)
	n.Restart(t)
	s.story(t, "reachesAll")
	s.story(t, "catchesUp")
	s.story(t, "renews", holderSecret)
	s.story(t, "closes")
}

// TestKindInGoAndJavaScript lets a node's program and a holder declare one pattern.
func TestKindInGoAndJavaScript(t *testing.T) {
	needsNode(t)
	n := testcluster.Start(t, 1).Nodes[0]
	must(t, n.Declare(t.Context(), node.Kind{Pattern: "room-*", Open: func(context.Context, *node.Held) (node.Handler, error) {
		return node.Handler{Message: func(m node.Message) { m.Reply([]byte("Go")) }}, nil
	}}))
	s := startScriptAt(t, "testdata/holder_cluster.mjs", n.Addrs().ClientWS)
	s.story(t, "declares")
	languageOf := func(room string) string {
		reply, _ := n.Request(t.Context(), client.ToClient(room), nil) // the caller tries again
		return string(reply.Payload)
	}
	rooms, count := map[string]string{}, 0
	wait.Until(t, "a room in each language", func() bool {
		count++
		room := fmt.Sprint("room-", count)
		rooms[languageOf(room)] = room
		return rooms["Go"] != "" && rooms["JavaScript"] != ""
	})
	s.story(t, "closes")
	wait.Until(t, "the room's move to Go", func() bool { return languageOf(rooms["JavaScript"]) == "Go" })
	s.story(t, "failsToOpen")
	s.story(t, "containsFaults")
}

func TestKindWithSyncInJavaScript(t *testing.T) {
	needsNode(t)
	c := testcluster.Start(t, 1)
	startScriptAt(t, "testdata/holder_cluster.mjs", c.Nodes[0].Addrs().ClientWS).story(t, "worksThroughStoredMessages")
	page, err := c.API(c.Nodes[0]).FailedMessages(c.Ctx, admin.FailedSelection{}, "", 10)
	if err != nil || len(page.Messages) != 1 || page.Messages[0].Error != "no such order" {
		t.Errorf("these are set aside: %+v, %v", page, err)
	}
	if waiting := c.Route(c.Nodes[0], "job-1").Waiting; waiting.Count != 0 {
		t.Errorf("the holder has left %+v", waiting)
	}
}

func TestJobsInJavaScript(t *testing.T) {
	needsNode(t)
	c := testcluster.Start(t, 1)
	s := startScriptAt(t, "testdata/holder_cluster.mjs", c.Nodes[0].Addrs().ClientWS)
	for _, story := range []string{
		"decidesAboutJobs", "getsItsOwnJobs", "retriesWithoutLimit", "takesGroupsBesideJobs", "moveUsesNoAttempt", "outboxForgetsJobs",
	} {
		s.story(t, story)
	}
	page, err := c.API(c.Nodes[0]).FailedMessages(c.Ctx, admin.FailedSelection{}, "", 10)
	must(t, err)
	if m := page.Messages; len(m) != 1 || m[0].State != admin.FailedSetAside || m[0].Attempts != 1 || m[0].Error != "no such order" {
		t.Errorf("these have failed: %+v", m)
	}
}

func TestJobInJavaScriptFinishesInADrain(t *testing.T) {
	needsNode(t)
	c := testcluster.Start(t, 2, func(cfg *node.Config) { cfg.NonVoter = !cfg.Bootstrap })
	s := startScriptAt(t, "testdata/holder_cluster.mjs", c.Nodes[1].Addrs().ClientWS)
	s.story(t, "beginsJob")
	must(t, failure(c.API(c.Nodes[0]).DrainWithin(c.Ctx, "n2", time.Minute)))
	s.story(t, "finishesJobs")
}

// story runs one story of holder_cluster.mjs.
func (s script) story(t *testing.T, nameAndArguments ...string) {
	t.Helper()
	if failure := s.ask(nameAndArguments); failure != "" {
		t.Fatalf("%s: %s", nameAndArguments[0], failure)
	}
}

// writeClientKeys writes a file for --client-keys, and returns the keys that sign, by their kid.
func writeClientKeys(t *testing.T) (file string, private map[string]string) {
	_, ed, err1 := ed25519.GenerateKey(nil)
	p256, err2 := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	p384, err3 := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	p521, err4 := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	rs, err5 := rsa.GenerateKey(rand.Reader, 2048)
	must(t, err1, err2, err3, err4, err5)
	asPEM := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	private = map[string]string{"HS256": holderSecret + "\n"}
	list := []map[string]string{
		{"kid": "HS256", "alg": "HS256", "key": holderSecret},
		{"kid": "HS512", "alg": "HS512", "key": base64.StdEncoding.EncodeToString([]byte(holderSecret))},
		{"kid": "raw", "alg": "EdDSA", "key": base64.StdEncoding.EncodeToString(ed)},
	}
	for alg, key := range map[string]crypto.Signer{"EdDSA": ed, "ES256": p256, "ES384": p384, "ES512": p521, "RS256": rs} {
		secret, err1 := x509.MarshalPKCS8PrivateKey(key)
		public, err2 := x509.MarshalPKIXPublicKey(key.Public())
		must(t, err1, err2)
		private[alg] = asPEM("PRIVATE KEY", secret)
		list = append(list, map[string]string{"kid": alg, "alg": alg, "key": asPEM("PUBLIC KEY", public)})
	}
	text, err := json.Marshal(list)
	file = filepath.Join(t.TempDir(), "keys.json")
	must(t, err, os.WriteFile(file, text, 0o600))
	return file, private
}

// runOwnServers does what docs/build/own-server.md tells its reader to do.
func runOwnServers(t *testing.T, n *faults.Node) {
	dir := installOwnServer(t)
	first, firstAddr := startOwnServer(t, dir, n)
	_, secondAddr := startOwnServer(t, dir, n)
	ann, bob := visitOwnServer(t, firstAddr, "ann"), visitOwnServer(t, secondAddr, "bob")
	ann.writes(`{"to":"bob","text":"hi"}`)
	bob.reads(`{"from":"ann","text":"hi"}`)
	ann.writes(`{"to":"nobody","text":"hi"}`)
	ann.reads("offline")
	ann.writes("no JSON")
	ann.reads("SyntaxError")

	moved := visitOwnServer(t, firstAddr, "bob")
	bob.reads("replaced")
	ann.writes(`{"to":"bob","text":"again"}`)
	moved.reads("again")

	must(t, first.Process.Signal(syscall.SIGTERM))
	ann.reads("bye")
	moved.reads("bye")
	must(t, first.Wait())
}

// installOwnServer returns a folder with the guide's server and its packages.
func installOwnServer(t *testing.T) string {
	here, err1 := os.Getwd()
	example, err2 := os.ReadFile("../../../../../docs/examples/ws-server/server.mjs")
	guide, err3 := os.ReadFile("../../../../../docs/build/own-server.md")
	must(t, err1, err2, err3)
	code := strings.TrimPrefix(string(example), "// @ts-check\n")
	if !strings.Contains(string(guide), "```js\n"+code+"```") {
		t.Error("the guide's server differs from docs/examples/ws-server")
	}
	ws := filepath.Join(here, "../../../../../testdata/tools/jslint/node_modules/ws")
	if _, err := os.Stat(ws); err != nil {
		t.Skip("ws is not installed: make tools")
	}
	dir := t.TempDir()
	sdk := filepath.Join(dir, "node_modules", "imroute")
	must(t,
		os.MkdirAll(sdk, 0o755),
		os.WriteFile(filepath.Join(sdk, "package.json"), []byte(`{"exports":{"./holder":"./holder/index.js"}}`), 0o600),
		os.Symlink(filepath.Join(here, sdkFolder, "holder"), filepath.Join(sdk, "holder")),
		os.Symlink(ws, filepath.Join(dir, "node_modules", "ws")),
		os.WriteFile(filepath.Join(dir, "server.mjs"), []byte(code), 0o600),
		os.WriteFile(filepath.Join(dir, "secret.txt"), []byte(holderSecret), 0o600))
	return dir
}

func startOwnServer(t *testing.T, dir string, n *faults.Node) (server *exec.Cmd, addr string) {
	addr = ports.Free(t)
	_, port, _ := net.SplitHostPort(addr)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	server = exec.CommandContext(ctx, "node", "--no-warnings", "server.mjs")
	server.Dir, server.Stderr = dir, t.Output()
	server.Env = append(os.Environ(), "NODES="+n.ClientWS, "PORT="+port, "KEY_FILE=secret.txt")
	out, err := server.StdoutPipe()
	must(t, err, server.Start())
	t.Cleanup(func() {
		cancel()
		_ = server.Wait() // it was killed, or has been waited for
	})
	must(t, failure(bufio.NewReader(out).ReadString('\n')))
	return server, addr
}

// visitor is a user of the guide's server.
type visitor struct {
	t    *testing.T
	conn *websocket.Conn
}

func visitOwnServer(t *testing.T, addr, user string) visitor {
	conn, _, err := websocket.Dial(t.Context(), "ws://"+addr+"/"+user, nil)
	must(t, err)
	t.Cleanup(func() { _ = conn.CloseNow() }) // it may be closed already
	v := visitor{t, conn}
	v.reads("online")
	return v
}

func (v visitor) writes(text string) {
	v.t.Helper()
	must(v.t, v.conn.Write(v.t.Context(), websocket.MessageText, []byte(text)))
}

// reads expects a text in the next message, or in the reason for the socket's end. The server's own
// time limit ends the wait.
func (v visitor) reads(want string) {
	v.t.Helper()
	_, message, err := v.conn.Read(v.t.Context())
	if got := fmt.Sprintf("%s %v", message, err); !strings.Contains(got, want) {
		v.t.Fatalf("got %s, want %s", got, want)
	}
}
