package mqttlogintest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"imroute/node"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/passwd"
	"imroute/testdata/kit/seed"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// TestSameAsMosquitto plays random ACL files and traffic to a node and to Mosquitto, which read the same files.
func TestSameAsMosquitto(t *testing.T) {
	if _, err := exec.LookPath("mosquitto"); err != nil || runtime.GOOS == "windows" {
		t.Skip("needs mosquitto, and a signal to make it read its files")
	}
	rounds := 12
	if !tier.RunsLong() {
		rounds = 2
	}
	for name, mode := range map[string]struct{ passwords, anonymous bool }{
		"passwords": {true, false}, "passwords and anonymous": {true, true}, "anonymous": {false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFiles(t, "", "")
			if mode.passwords {
				writePasswords(t, f.passwords)
			} else {
				f.passwords = ""
			}
			n := testcluster.Start(t, 1, f.use, func(cfg *node.Config) { cfg.MQTTOptions.Anonymous = mode.anonymous }).Nodes[0]
			ours, theirs := broker{n.MQTTAddr(), f.acl, n.Reload}, startMosquitto(t, f, mode.anonymous)
			g := &generator{Rand: rand.New(rand.NewPCG(seed.Of(t), 0))}
			var all []string
			for range rounds {
				p := g.play()
				want, got := p.run(t, theirs), p.run(t, ours)
				if diff := cmp.Diff(want, got); diff != "" {
					t.Fatalf("-Mosquitto +imroute:\n%s\n%s", diff, p)
				}
				all = append(all, got...)
			}
			for _, kind := range []string{" logs in", " gets ", " may publish", " may not publish"} {
				count := strings.Count(strings.Join(all, "\n"), kind)
				if t.Logf("%q: %d times", kind, count); count == 0 {
					t.Errorf("no client%s", kind)
				}
			}
		})
	}
}

// writePasswords uses each kind of hash that Mosquitto 2.0 knows. Of ann's two lines, the last one counts.
func writePasswords(t *testing.T, path string) {
	text := "# users\r\n\n" + lineOf(t, passwd.SHA512, "ann", "wrong") + linesOf(t, judge)
	for i, name := range userNames {
		kind := passwd.SHA512
		if i%3 == 1 {
			kind = passwd.PBKDF2
		}
		text += lineOf(t, kind, name, passwordOf(name))
	}
	replace(t, path, text)
}

func startMosquitto(t *testing.T, f files, anonymous bool) broker {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	addr := free.Addr().(*net.TCPAddr)
	check(t, free.Close())
	me, err := user.Current()
	check(t, err)
	conf := fmt.Sprintf("listener %d 127.0.0.1\nuser %s\nallow_anonymous %t\nacl_file %s\n", addr.Port, me.Username, anonymous, f.acl) +
		"check_retain_source false\nset_tcp_nodelay true\n"
	if f.passwords != "" {
		conf += "password_file " + f.passwords + "\n"
	}
	path := filepath.Join(t.TempDir(), "mosquitto.conf")
	replace(t, path, conf)
	cmd := exec.CommandContext(t.Context(), "mosquitto", "-c", path)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	wait.For(t, "Mosquitto to listen", func() error {
		conn, err := net.Dial("tcp", addr.String())
		if err == nil {
			err = conn.Close()
		}
		return err
	})
	return broker{addr.String(), f.acl, func() { check(t, cmd.Process.Signal(syscall.SIGHUP)) }}
}
