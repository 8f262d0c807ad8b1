package serve

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/node/datadir"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
)

// TestNodeStartChecks: missing or contradictory flags cause an error with the right command.
func TestNodeStartChecks(t *testing.T) {
	w := newWorld(t, func(settings, *slog.Logger) (server, error) { return nil, errors.New("started") })
	empty := filepath.Join(w.Dir, "empty")
	member := filepath.Join(w.Dir, "member")
	if err := os.MkdirAll(filepath.Join(member, "identity"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(member, string(datadir.NodeCert)), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	secret := filepath.Join(w.Dir, "token")
	if err := os.WriteFile(secret, []byte("imj1-x\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"":                      "--data is missing",
		"--data " + empty:       "to bootstrap a new cluster: imctl node start --name n1 --data " + empty + " --bootstrap",
		"--dev --data " + empty: "to bootstrap a new cluster: imctl node start --dev --name n1 --data " + empty + " --bootstrap",
		"--data " + empty + " --join h:1 --bootstrap":                                "use --bootstrap or --join, not both",
		"--data " + empty + " --join h:1":                                            "--token is missing",
		"--data " + empty + " --token x":                                             "--token without --join",
		"--data " + empty + " --bootstrap --token x":                                 "the mesh address of any member",
		"--data " + empty + " --bootstrap":                                           "--name is missing",
		"--data " + empty + " --bootstrap --name n1 --log-level loud":                "--log-level",
		"--data " + empty + " --bootstrap --name n1 --log-format xml":                "--log-format",
		"--data " + empty + " --bootstrap --name n1 --addr h:1":                      "takes no --addr",
		"--data " + empty + " --bootstrap --name n1 --config /does/not/exist":        "cannot read the configuration",
		"--data " + empty + " --bootstrap --name n1":                                 "started",
		"--data " + empty + " --name n1 --join h:1 --token x":                        "started",
		"--data " + empty + " --name n1 --join h:1 --token-file " + secret:           "started",
		"--data " + empty + " --name n1 --join h:1 --token-file " + w.Dir:            "cannot read the secret",
		"--data " + empty + " --name n1 --join h:1 --token x --token-file " + secret: "not both",
		"--data " + member:                  "started",
		"--data " + member + " --bootstrap": "started", // allowed, because a service uses the same flags at every start
	} {
		code, _, errs := w.Run(append([]string{"node", "start"}, strings.Fields(args)...)...)
		if code != kit.ExitError || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d, %s; want %q", args, code, errs, want)
		}
	}
}

// TestNodeStartErrors: errors of the server get an explanation.
func TestNodeStartErrors(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, inUse := net.Listen("tcp", l.Addr().String())
	for _, c := range []struct {
		err        error
		text, hint string
	}{
		{fmt.Errorf("client listeners: %w", inUse), l.Addr().String(), "choose others with --mesh"},
		{fmt.Errorf("mesh: %w", syscall.EADDRNOTAVAIL), "mesh", "--advertise"},
		{errors.New("disk on fire"), "disk on fire", ""},
	} {
		w := newWorld(t, func(s settings, log *slog.Logger) (server, error) {
			f := newFakeServer(s, log)
			f.open = c.err
			return f, nil
		})
		code, _, errs := w.Run("node", "start", "--name", "n1", "--data", filepath.Join(w.Dir, "d"), "--bootstrap")
		if code != kit.ExitError || !strings.Contains(errs, c.text) || !strings.Contains(errs, c.hint) {
			t.Errorf("%v: exit code %d, %s", c.err, code, errs)
		}
	}
}

// TestNodeStartLife: a node reports that it is ready, stores its cluster in the context file and
// shuts down at a signal. After a restart, it has the same addresses.
func TestNodeStartLife(t *testing.T) {
	servers := make(chan *fakeServer, 1)
	w := newWorld(t, func(s settings, log *slog.Logger) (server, error) {
		f := newFakeServer(s, log)
		servers <- f
		return f, nil
	})
	data := filepath.Join(w.Dir, "d")
	runNode := func(args ...string) (code chan int, out *clitest.Buffer) {
		out, code = &clitest.Buffer{}, make(chan int, 1)
		a := w.App(out, &clitest.Buffer{})
		go func() { code <- w.Execute(a, append([]string{"node", "start", "--data", data}, args...)...) }()
		return code, out
	}
	code, out := runNode("--name", "n1", "--bootstrap")
	first := <-servers
	wait.Until(t, "ready", func() bool { return strings.Contains(out.String(), "node n1 is ready: mesh 127.0.0.1:") })
	w.Signals <- os.Interrupt
	if c := <-code; c != kit.ExitOK {
		t.Fatalf("exit code %d", c)
	}
	c, ok := w.Current(t)
	if !ok || c.Cluster != "c1" || !slices.Equal(c.TokenFiles, []string{filepath.Join(data, "secrets", "admin.token")}) || !slices.Equal(c.Admin, []string{first.set.Admin.Bind}) || !slices.Equal(c.Client, []string{first.set.ClientTCP.Bind}) {
		t.Fatalf("%+v", c)
	}

	// The second start uses the former addresses. This run ends because the node leaves the
	// cluster.
	code, out = runNode("--no-context", "--output", "json")
	second := <-servers
	wait.Until(t, "ready", func() bool { return strings.Contains(out.String(), `"event":"ready"`) })
	if first.Addrs() != second.Addrs() {
		t.Errorf("listened at %v, now at %v", first.Addrs(), second.Addrs())
	}
	second.end(nil)
	if c := <-code; c != kit.ExitOK {
		t.Fatalf("exit code %d", c)
	}

	if runtime.GOOS != "windows" { // which has no SIGHUP
		code, out = runNode("--no-context", "--output", "json")
		<-servers
		wait.Until(t, "ready", func() bool { return strings.Contains(out.String(), `"event":"ready"`) })
		self, err := os.FindProcess(os.Getpid())
		if err == nil {
			err = self.Signal(syscall.SIGHUP)
		}
		if c := <-code; err != nil || c != kit.ExitError { // Reload ends the fake with an error
			t.Fatalf("exit code %d after SIGHUP, %v", c, err)
		}
	}

	// A node that must stop because of an error exits with an error code.
	code, _ = runNode("--no-context")
	third := <-servers
	<-third.Ready()
	third.end(errors.New("the disk cannot be trusted"))
	select {
	case c := <-code:
		if c != kit.ExitError {
			t.Fatalf("exit code %d", c)
		}
	case <-time.After(clitest.Patience):
		t.Fatal("it runs on")
	}
}

// TestNodeStartWithoutProtection: a node that admits no client says why, and is ready only once that has ended.
func TestNodeStartWithoutProtection(t *testing.T) {
	servers := make(chan *fakeServer, 1)
	w := newWorld(t, func(s settings, log *slog.Logger) (server, error) {
		f := newFakeServer(s, log)
		f.unprotected.Store(true)
		servers <- f
		return f, nil
	})
	out, code := &clitest.Buffer{}, make(chan int, 1)
	a := w.App(out, &clitest.Buffer{})
	go func() {
		code <- w.Execute(a, "node", "start", "--data", filepath.Join(w.Dir, "d"), "--name", "n1", "--bootstrap")
	}()
	f := <-servers
	wait.Until(t, "a line", func() bool { return out.String() != "" })
	if got := out.String(); got != "node n1 is not ready: it lacks --login-webhook\n" {
		t.Errorf("it prints %q", got)
	}
	if _, ok := w.Current(t); !ok {
		t.Error("the command that removes the protection would not find the cluster")
	}
	f.unprotected.Store(false)
	wait.Until(t, "ready", func() bool { return strings.Contains(out.String(), "node n1 is ready: mesh") })
	f.end(nil)
	if c := <-code; c != kit.ExitOK {
		t.Fatalf("exit code %d", c)
	}
}

// TestNodeStartElsewhere: a node prints a note if it cannot use its former addresses.
func TestNodeStartElsewhere(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	addr := taken.Addr().String()
	for _, c := range []struct{ name, memory, want string }{
		{"taken", `{"mesh":"` + ports.Free(t) + `","client_tcp":"` + addr + `","client_ws":"` + addr + `","admin":"` + addr + `"}`, "was=" + addr},
		{"damaged", "xx", "cannot read where this node listened"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var openErr error
			w := newWorld(t, func(s settings, log *slog.Logger) (server, error) {
				f := newFakeServer(s, log)
				f.open = openErr
				f.end(errors.New("enough"))
				return f, nil
			})
			data := filepath.Join(w.Dir, "d")
			if err := os.MkdirAll(filepath.Join(data, "identity"), 0o700); err != nil {
				t.Fatal(err)
			}
			for path, text := range map[string]string{string(datadir.NodeCert): "me", listenFile: c.memory} {
				if err := os.WriteFile(filepath.Join(data, path), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			// The node may run already, with this very folder. Then only that is said.
			openErr = datadir.ErrInUse
			if _, _, errs := w.Run("node", "start", "--data", data); !strings.Contains(errs, "in use") || strings.Contains(errs, "WARN") {
				t.Errorf("with a folder in use:\n%s", errs)
			}
			openErr = nil
			if _, _, errs := w.Run("node", "start", "--data", data); !strings.Contains(errs, c.want) || !strings.Contains(errs, "level=WARN") {
				t.Errorf("want %q:\n%s", c.want, errs)
			}
		})
	}
}

func nodeFlags() (*settings, *pflag.FlagSet) {
	s := &settings{}
	f := pflag.NewFlagSet("start", pflag.ContinueOnError)
	s.flags(f)
	f.String("config", "", "")
	f.Bool("no-context", false, "")
	return s, f
}

// TestNodeConfig: the configuration file uses the names of the flags and refuses unknown names.
// Flags on the command line take precedence.
func TestNodeConfig(t *testing.T) {
	s, f := nodeFlags()
	if err := f.Parse([]string{"--name", "flag", "--join", "a:1"}); err != nil {
		t.Fatal(err)
	}
	if err := applyNodeConfig([]byte("no-context: true\n"), f); err != nil || f.Lookup("no-context").Value.String() != "true" {
		t.Errorf("no-context: %v", err)
	}
	err := applyNodeConfig([]byte("# a node\nname: file\ndata: /var/lib/imroute\njoin: [b:1, c:1]\nlease: 5s\ndev: true\ntarget-voters: 5\nclient: 0.0.0.0:7901\n"), f)
	if err != nil || s.Name != "flag" || s.Data != "/var/lib/imroute" || !slices.Equal(s.Join, []string{"a:1"}) || s.Timings.Lease != 5*time.Second || !s.Dev || s.Voters != 5 || s.ClientTCP.Bind != "0.0.0.0:7901" {
		t.Fatalf("%v %+v", err, s)
	}
	s, f = nodeFlags()
	if err := applyNodeConfig([]byte("join:\n  - b:1\n  - c:1\n"), f); err != nil || !slices.Equal(s.Join, []string{"b:1", "c:1"}) {
		t.Fatalf("%v %v", err, s.Join)
	}
	if s.nodeConfig().Join[1] != "c:1" {
		t.Fatal("does not reach the node")
	}
	s, f = nodeFlags()
	if err := applyNodeConfig([]byte("client-issuer: https://login.example.com\nclient-audience: chat\n"), f); err != nil {
		t.Fatal(err)
	}
	if c := s.nodeConfig(); c.ClientIssuer != "https://login.example.com" || c.ClientAudience != "chat" {
		t.Fatalf("issuer %q and audience %q reach the node", c.ClientIssuer, c.ClientAudience)
	}
	for text, want := range map[string]string{
		"":                      "",
		"# nothing\n":           "",
		"nmae: x":               `line 1: unknown key "nmae"; did you mean "name"?`,
		"frobnicate: 1":         `unknown key "frobnicate"`,
		"config: x":             `unknown key "config"`,
		"name: a\nname: b":      "already defined at line 1",
		"lease: soon":           "line 1: lease",
		"dev: [true]":           "dev: want a plain value",
		"name: {a: b}":          "want a plain value",
		"name:":                 "name: want a plain value",
		"join: [[a]]":           "want a plain value or a list",
		"- name":                "line 1",
		"name":                  "line 1",
		"name: a\n---\nname: b": "more than one document",
		"? [a, b]\n: c":         "line 1",
		"name: \"unfinished":    "yaml",
	} {
		_, f := nodeFlags()
		err := applyNodeConfig([]byte(text), f)
		if (err == nil) != (want == "") || (err != nil && !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func FuzzNodeConfig(f *testing.F) {
	for _, s := range []string{"", "name: n1\ndata: d\n", "join: [a, b]\nlease: 4s\n", "name: &a x\ndata: *a", "a: {b: [c]}", "---\n---\n", "\x00", "? x\n: y"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s, flags := nodeFlags()
		if err := flags.Parse([]string{"--name", "given"}); err != nil {
			t.Fatal(err)
		}
		_ = applyNodeConfig(b, flags) // every result is allowed, but no panic
		if s.Name != "given" {
			t.Fatalf("the file won over the command line: %q", s.Name)
		}
	})
}

// TestParentPipe: a node of "imctl dev" shuts down when its standard input ends, which also
// happens when the parent is killed.
func TestParentPipe(t *testing.T) {
	w := newWorld(t, func(s settings, log *slog.Logger) (server, error) { return newFakeServer(s, log), nil })
	code, out, errs := w.Run("node", "start", "--parent-pipe", "--no-context", "--name", "n1", "--bootstrap", "--data", filepath.Join(w.Dir, "d"))
	if code != kit.ExitOK {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}

// Only "imctl dev" gets an exit code of its own for an address in use.
func TestVoterThatHasNotHandedOverFails(t *testing.T) {
	f := newFakeServer(settings{}, nil)
	f.stepDownErr = errors.New("2 of 3 voters are left")
	o := &startOptions{App: &kit.App{Forced: t.Context()}}
	failure, _ := errors.AsType[*kit.Failure](o.close(f, nil))
	if failure == nil || failure.Exit != kit.ExitStillVotes || failure.Text != f.stepDownErr.Error() {
		t.Errorf("got %+v", failure)
	}
}

func TestExitCodeForAnAddressInUse(t *testing.T) {
	w := newWorld(t, func(s settings, log *slog.Logger) (server, error) {
		f := newFakeServer(s, log)
		f.open = syscall.EADDRINUSE
		return f, nil
	})
	for flag, want := range map[string]int{"--parent-pipe": kit.ExitAddressInUse, "--parent-pipe=false": kit.ExitError} {
		a := w.App(io.Discard, io.Discard)
		input, parent := io.Pipe()
		a.IO.In = input
		if code := w.Execute(a, "node", "start", flag, "--name", "n1", "--bootstrap", "--data", filepath.Join(w.Dir, "d")); code != want {
			t.Errorf("%s: exit code %d, want %d", flag, code, want)
		}
		_ = parent.Close()
	}
}

func TestSubIsUserTellsFalseFromAbsent(t *testing.T) {
	for file, want := range map[string][2]bool{
		"name: n1\n": {}, "client-sub-is-user: true\n": {true, false}, "client-sub-is-user: false\n": {false, true},
	} {
		s, f := nodeFlags()
		if err := applyNodeConfig([]byte(file), f); err != nil {
			t.Fatal(err)
		}
		if got := [2]bool{s.ClientSubIsUser, s.ClientSubIsID}; got != want {
			t.Errorf("%q sets %v, want %v", file, got, want)
		}
	}
}
