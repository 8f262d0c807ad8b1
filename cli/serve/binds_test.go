package serve

import (
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"imroute/cli/kit"
	"imroute/mesh/wire"
	"imroute/node"
	"imroute/testdata/kit/ports"
)

// TestPortZeroIsNotRemembered: the node stores the port that the system chose, and reuses it
// after a restart. A port 0 in the file of an older version is ignored.
func TestPortZeroIsNotRemembered(t *testing.T) {
	servers := make(chan *fakeServer, 1)
	w := newWorld(t, func(s settings, log *slog.Logger) (server, error) {
		f := newFakeServer(s, log)
		servers <- f
		return f, nil
	})
	data := filepath.Join(w.Dir, "d")
	start := func(args ...string) *fakeServer {
		t.Helper()
		code := make(chan int, 1)
		go func() {
			c, _, _ := w.Run(append([]string{"node", "start", "--no-context", "--data", data}, args...)...)
			code <- c
		}()
		f := <-servers
		<-f.Ready()
		f.end(nil)
		if c := <-code; c != kit.ExitOK {
			t.Fatalf("exit code %d", c)
		}
		return f
	}
	first := start("--name", "n1", "--bootstrap", "--mesh", "127.0.0.1:0", "--client", ":0", "--client-ws", "localhost:0", "--admin", "127.0.0.1:0")
	had, ok := readListenMemory(data)
	port := func(addr string) string { return strings.TrimPrefix(addr, "127.0.0.1") }
	want := wire.Addrs{Mesh: defaultBinds.Mesh, ClientTCP: port(defaultBinds.ClientTCP), ClientWS: "localhost" + port(defaultBinds.ClientWS), Admin: first.listener}
	if !ok || had.Addrs != want {
		t.Fatalf("remembered %+v, want %+v", had.Addrs, want)
	}
	if again := start(); again.listener != first.listener {
		t.Errorf("listened at %s, now at %s", first.listener, again.listener)
	}
	former := ports.Free(t)
	if err := os.WriteFile(filepath.Join(data, listenFile), []byte(`{"mesh":"127.0.0.1:0","client_tcp":"`+former+`","client_ws":"127.0.0.1:0","admin":"127.0.0.1:0"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	s := settings{Data: data}
	if err := chooseBinds(&s, [4]bool{}); err != nil || !fixedPort(s.Mesh.Bind) || s.ClientTCP.Bind != former || !fixedPort(s.ClientWS.Bind) || !fixedPort(s.Admin.Bind) {
		t.Errorf("%v %+v", err, s)
	}
}

// TestDefaultPortTaken: a node gets a free port instead of a default one that is taken, also if the
// operator chose the address of another listener.
func TestDefaultPortTaken(t *testing.T) {
	reserveDefaultBinds(t)
	c, err := net.ListenPacket("udp", defaultBinds.Mesh)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	s := settings{Data: t.TempDir(), ClientTCP: node.Bind{Bind: "127.0.0.1:8901"}}
	if err := chooseBinds(&s, s.givenBinds()); err != nil {
		t.Fatal(err)
	}
	if s.Mesh.Bind == defaultBinds.Mesh || !fixedPort(s.Mesh.Bind) || s.ClientTCP.Bind != "127.0.0.1:8901" {
		t.Errorf("%+v", s.Config)
	}
	if problems := s.bindProblems(); len(problems) > 0 {
		t.Errorf("a new node has problems: %v", problems)
	}
}

// TestFormerPortIsTriedAtEachStart takes the port of each listener in turn, and applies both remedies.
func TestFormerPortIsTriedAtEachStart(t *testing.T) {
	for i, flag := range bindFlags {
		t.Run(flag, func(t *testing.T) {
			reserveDefaultBinds(t)
			data, former := t.TempDir(), *kit.Listeners(&defaultBinds)[i]
			start := func(given string) (addr, problems string) {
				t.Helper()
				s := settings{Data: data}
				binds(&s.Config)[i].Bind = given
				chosen := s.givenBinds()
				// The second choice is that of a further try, and the third that of a reopened node.
				for _, given := range [][4]bool{chosen, chosen, {true, true, true, true}} {
					if err := chooseBinds(&s, given); err != nil {
						t.Fatal(err)
					}
				}
				if err := rememberBinds(s, wire.Addrs{}); err != nil {
					t.Fatal(err)
				}
				return binds(&s.Config)[i].Bind, strings.Join(slices.Collect(maps.Values(s.nodeConfig().BindProblems)), "\n")
			}
			healthyAt := func(given, want string) {
				t.Helper()
				if addr, problems := start(given); addr != want || problems != "" {
					t.Fatalf("listens at %s, want %s; problems: %s", addr, want, problems)
				}
			}
			healthyAt("", former)

			free := takePort(t, i, former)
			moved, problems := start("")
			if moved == former || !strings.Contains(problems, former) || !strings.HasSuffix(problems, "--"+flag+" "+moved) {
				t.Fatalf("moved from %s to %s; problems: %s", former, moved, problems)
			}
			if had, _ := readListenMemory(data); *kit.Listeners(&had.Addrs)[i] != moved {
				t.Errorf("earlier releases would listen at %+v, want %s", had.Addrs, moved)
			}
			if addr, again := start(""); addr != moved || again != problems {
				t.Fatalf("the next start listens at %s, want %s; problems: %s", addr, moved, again)
			}
			free()
			healthyAt("", former)

			free = takePort(t, i, former)
			moved, _ = start("")
			healthyAt(moved, moved)
			free()
			healthyAt("", moved)
		})
	}
}

// takePort occupies the address of one listener until the result is called.
func takePort(t *testing.T, listener int, addr string) (free func()) {
	t.Helper()
	var want wire.Addrs
	*kit.Listeners(&want)[listener] = addr
	got, free, err := kit.HoldAddrs(want)
	if err != nil || got != want {
		t.Fatalf("took %+v, want %s: %v", got, addr, err)
	}
	t.Cleanup(free)
	return free
}

func TestBoundPort(t *testing.T) {
	for _, c := range [][3]string{
		{"127.0.0.1:0", "127.0.0.1:41", "127.0.0.1:41"},
		{":0", "[::]:41", ":41"},
		{"n1.example:https", "10.0.0.1:443", "n1.example:443"},
		{"n1.example:7900", "10.0.0.1:7900", "n1.example:7900"},
		{"", "127.0.0.1:7900", "127.0.0.1:7900"},
	} {
		if got := boundPort(c[0], c[1]); got != c[2] {
			t.Errorf("told %q, bound %q: %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

// TestPortTakenMeanwhile: another process may take a port between the choice and the start. The
// node then gets another.
func TestPortTakenMeanwhile(t *testing.T) {
	var taken []net.Listener
	w := newWorld(t, func(s settings, log *slog.Logger) (server, error) {
		f := newFakeServer(s, log)
		if len(taken) == 0 {
			l, err := net.Listen("tcp", s.Admin.Bind)
			if err != nil {
				return nil, err
			}
			taken = append(taken, l)
			return f, nil
		}
		f.end(nil)
		return f, nil
	})
	code, out, errs := w.Run("node", "start", "--no-context", "--data", filepath.Join(w.Dir, "d"), "--name", "n1", "--bootstrap")
	if code != kit.ExitOK || len(taken) != 1 {
		t.Errorf("exit code %d, %d taken\n%s%s", code, len(taken), out, errs)
	}
	for _, l := range taken {
		_ = l.Close()
	}
}

func TestPortOfAnotherMemberIsForgotten(t *testing.T) {
	s := settings{former: wire.Addrs{Mesh: "127.0.0.1:7900", ClientTCP: "127.0.0.1:7901"}}
	problems := s.bindProblems()
	if s.forgetYielded(problems) {
		t.Errorf("forgot a port that is still a problem: %+v", s.former)
	}
	delete(problems, 7901)
	if !s.forgetYielded(problems) || s.former != (wire.Addrs{Mesh: "127.0.0.1:7900"}) {
		t.Errorf("remembers %+v", s.former)
	}
}
