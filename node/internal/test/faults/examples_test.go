package faults

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// buildExample builds a program of docs/examples, and returns its path.
func buildExample(t *testing.T, program string) string {
	t.Helper()
	tier.Long(t, "real processes take seconds")
	path := filepath.Join(t.TempDir(), program)
	if out, err := exec.Command("go", "build", "-o", path, "imroute/docs/examples/"+program).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

// instances builds a program of docs/examples and starts n instances that find each other. args
// returns the flags of one instance.
func instances(t *testing.T, program string, n int, args func(i int) []string) (all []instance) {
	t.Helper()
	path := buildExample(t, program)
	t.Setenv("IMROUTE_SECRET", "correct horse battery")
	var meshes []string
	for range n {
		meshes = append(meshes, ports.Free(t))
	}
	for i, mesh := range meshes {
		data := filepath.Join(t.TempDir(), "data")
		flags := append(args(i), "-mesh", mesh, "-join", strings.Join(meshes, ","), "-data", data)
		all = append(all, instance{start(t, path, flags...), data, mesh})
	}
	for _, in := range all {
		awaitLine(t, in.Process, "ready")
	}
	return all
}

type instance struct {
	*child.Process
	data string
	mesh string
}

// start runs a program until the end of the test.
func start(t *testing.T, path string, args ...string) *child.Process {
	t.Helper()
	return startCommand(t, exec.Command(path, args...))
}

func startCommand(t *testing.T, cmd *exec.Cmd) *child.Process {
	t.Helper()
	p, err := child.Start(cmd, filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Log(p.Report())
		}
	})
	return p
}

// awaitLine waits until a program has written a line that begins with prefix.
func awaitLine(t *testing.T, p *child.Process, prefix string) {
	t.Helper()
	if err := p.Await(t.Context(), wait.True(func() bool { return strings.Contains("\n"+p.Output(), "\n"+prefix) })); err != nil {
		t.Fatalf("waiting for %q from %s: %v", prefix, p.Cmd, err)
	}
}

// person talks to the chat server.
type person struct {
	t     *testing.T
	conn  net.Conn
	lines *bufio.Scanner
}

func enter(t *testing.T, addr, name string) *person {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(startWait))
	p := &person{t, c, bufio.NewScanner(c)}
	p.say(name)
	p.hears("your name: " + name + " enters")
	return p
}

func (p *person) say(text string) { fmt.Fprintln(p.conn, text) }

func (p *person) hears(want string) {
	p.t.Helper()
	if !p.lines.Scan() || p.lines.Text() != want {
		p.t.Fatalf("heard %q (%v), want %q", p.lines.Text(), p.lines.Err(), want)
	}
}

// Everybody hears who enters, speaks and leaves, at every instance.
func TestExampleChat(t *testing.T) {
	addrs := []string{ports.Free(t), ports.Free(t), ports.Free(t)}
	instances(t, "chat", 3, func(i int) []string { return []string{"-listen", addrs[i]} })
	ann := enter(t, addrs[0], "ann")
	bob := enter(t, addrs[1], "bob")
	ann.hears("bob enters")
	eve := enter(t, addrs[2], "eve")
	ann.hears("eve enters")
	bob.hears("eve enters")
	ann.say("hello")
	for _, p := range []*person{ann, bob, eve} {
		p.hears("ann says: hello")
	}
	_ = bob.conn.Close()
	ann.hears("bob leaves")
	eve.hears("bob leaves")
}

// A request reaches a web server behind an agent, through another instance than the agent's.
func TestExampleTunnel(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprintf(w, "shop has %s", r.URL.Path) }))
	defer web.Close()
	agents, public := []string{ports.Free(t), ports.Free(t)}, []string{ports.Free(t), ports.Free(t)}
	instances(t, "tunnel", 2, func(i int) []string { return []string{"-agents", agents[i], "-public", public[i]} })
	start(t, buildExample(t, "tunnel"), "-agent", "shop", "-to", strings.TrimPrefix(web.URL, "http://"), "-dial", agents[0])
	for _, at := range public {
		if err := awaitErr(startWait, func(ctx context.Context) error {
			q, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+at+"/shoes", nil)
			q.Host = "shop.localhost"
			r, err := http.DefaultClient.Do(q)
			if err != nil {
				return err
			}
			defer r.Body.Close()
			if b, err := io.ReadAll(r.Body); err != nil || string(b) != "shop has /shoes" {
				return fmt.Errorf("%s: %q, %w", r.Status, b, err)
			}
			return nil
		}); err != nil {
			t.Errorf("at %s: %v", at, err)
		}
	}
}

// editor writes edits to a document, one after the other, at whichever instance answers.
type editor struct {
	addrs []string
	conn  *websocket.Conn
	heard []string // the whole document, since the last connect
}

// hears waits for an edit. After a lost connection it begins again at the next instance.
func (e *editor) hears(ctx context.Context, edit string) error {
	for !slices.Contains(e.heard, edit) {
		_, text, err := e.conn.Read(ctx)
		if err != nil {
			return err
		}
		e.heard = append(e.heard, string(text))
	}
	return nil
}

func (e *editor) connect(ctx context.Context) (err error) {
	if e.conn != nil {
		_ = e.conn.CloseNow()
	}
	e.addrs = append(e.addrs[1:], e.addrs[0])
	e.heard = nil
	e.conn, _, err = websocket.Dial(ctx, "ws://"+e.addrs[0]+"/plan", nil)
	return err
}

// holderOf returns the index of the instance that holds an id.
func holderOf(t *testing.T, api *admin.Client, all []instance, id string) (index int) {
	t.Helper()
	if err := awaitErr(startWait, func(ctx context.Context) error {
		route, err := api.Route(ctx, wire.ClientID{ID: id}, admin.Linearizable, false)
		if err != nil {
			return err
		}
		holder, err := api.Node(ctx, route.Node)
		index = slices.IndexFunc(all, func(i instance) bool { return i.mesh == holder.Addrs.Mesh })
		return err
	}); err != nil || index < 0 {
		t.Fatalf("no instance holds %s: %v", id, err)
	}
	return index
}

// A document is open in one instance. When that one is killed, the document opens elsewhere with
// every edit that was acknowledged.
func TestExampleDocuments(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the example locks files as Unix does")
	}
	addrs, store := []string{ports.Free(t), ports.Free(t), ports.Free(t)}, t.TempDir()
	operators := ports.Free(t)
	all := instances(t, "documents", 3, func(i int) []string {
		return append([]string{"-listen", addrs[i], "-store", store}, []string{"-admin", operators}[:2*(i/2)]...) // the last one
	})
	ctx, cancel := context.WithTimeout(t.Context(), startWait)
	defer cancel()
	token, err := os.ReadFile(filepath.Join(all[2].data, "secrets", "admin.token"))
	if err != nil {
		t.Fatal(err)
	}
	imctl, err := admin.NewClient(admin.ClientConfig{Addrs: []string{operators}, Token: strings.TrimSpace(string(token))})
	if err != nil {
		t.Fatal(err)
	}
	defer imctl.Close()
	if err := awaitErr(startWait, func(ctx context.Context) error {
		s, err := imctl.ClusterStatus(ctx)
		if err == nil && s.MayFail == 0 {
			err = fmt.Errorf("%d voters", s.Voters)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	ann := &editor{addrs: []string{addrs[2], addrs[0]}}
	if err := ann.connect(ctx); err != nil {
		t.Fatal(err)
	}
	holder := holderOf(t, imctl, all, "document-plan")
	bob := &editor{addrs: []string{addrs[0], addrs[1], addrs[2]}}
	var acknowledged []string
	for i := 0; i < 40; {
		if i == 20 {
			all[holder].Kill()
		}
		edit := fmt.Sprintf("#bob-%d edit", i)
		err := errors.New("not connected")
		for range 2 { // as after a lost acknowledgement
			if bob.conn != nil {
				err = bob.conn.Write(ctx, websocket.MessageText, []byte(edit))
			}
		}
		if err == nil {
			err = bob.hears(ctx, edit)
		}
		if err == nil {
			acknowledged = append(acknowledged, edit)
			i++
			continue
		}
		if ctx.Err() != nil {
			t.Fatal(err)
		}
		_ = bob.connect(ctx) // it tries the next instance otherwise
	}
	eve := &editor{addrs: []string{addrs[(holder+1)%3]}}
	if err := eve.connect(ctx); err != nil {
		t.Fatal(err)
	}
	if err := eve.hears(ctx, acknowledged[len(acknowledged)-1]); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(eve.heard, acknowledged) {
		t.Errorf("the document has %q, acknowledged were %q", eve.heard, acknowledged)
	}
}
