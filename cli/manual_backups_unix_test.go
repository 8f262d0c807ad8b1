//go:build unix

package cli

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/cli/clitest"
	"imroute/cli/internal/s3test"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/wait"
)

// site is a folder with nodes and an operator's shell. Their environment has only the test's own S3 server.
type site struct {
	t     *testing.T
	dir   string
	env   []string
	nodes []*exec.Cmd
	first string // mesh address of the founder
	mqtt  string // where the next founder takes anonymous MQTT clients; may be empty
}

func (s *site) command(script string) *exec.Cmd {
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

// until repeats a script until it succeeds with a matching output, and returns the last group.
func (s *site) until(script, want string) (group string) {
	s.t.Helper()
	wait.For(s.t, script, func() error {
		out, err := s.command(script).CombinedOutput()
		m := regexp.MustCompile(want).FindSubmatch(out)
		if err != nil || m == nil {
			return fmt.Errorf("want %q, got %v:\n%s", want, err, out)
		}
		group = string(m[len(m)-1])
		return nil
	})
	return group
}

// start runs a node in a folder of its own. The first one founds the cluster.
func (s *site) start(name, command string) {
	s.t.Helper()
	config := "name: " + name + "\ndata: data\n"
	for _, listener := range []string{"mesh", "client", "client-ws", "admin"} {
		config += listener + ": 127.0.0.1:0\n"
	}
	if len(s.nodes) == 0 {
		config += "bootstrap: true\nlease: 10s\n"
		if s.mqtt != "" {
			config += "mqtt-anonymous: true\nmqtt: " + s.mqtt + "\n"
		}
	} else {
		config += "join-wait: 3m\njoin: " + s.first + "\ntoken: " + s.until("imctl cluster token create 2>/dev/null", `^\S+`)
	}
	var log clitest.Buffer
	const script = "mkdir %s; cd %[1]s; cp ../backup.pub ../backup.key .; echo '%s' > imroute.yaml; exec %s"
	cmd := s.command(fmt.Sprintf(script, name, config, command))
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	s.nodes = append(s.nodes, cmd)
	s.t.Cleanup(func() {
		if strings.Contains(log.String(), s3test.SecretKey) || s.t.Failed() {
			s.t.Errorf("the log of %s, which must have no secret:\n%s", name, log.String())
		}
	})
	ready := regexp.MustCompile(`is ready: mesh (\S+),`)
	wait.Until(s.t, name+" is ready", func() bool { return ready.MatchString(log.String()) })
	if len(s.nodes) == 1 {
		s.first = ready.FindStringSubmatch(log.String())[1]
	}
}

func (s *site) killAll() {
	for _, node := range s.nodes {
		_, _ = node.Process.Kill(), node.Wait()
	}
	s.nodes = nil
}

// restore repeats an interrupted restore, as the manual says.
func (s *site) restore(script string) {
	s.t.Helper()
	if out, err := s.command(script).CombinedOutput(); err != nil {
		s.t.Logf("%s", out)
		s.until(strings.TrimSpace(script)+" --replace --yes", "the cluster has the content")
	}
}

// reconnect logs in with MQTT again and again, until the test ends. It counts the logins that succeed.
func reconnect(t *testing.T, addr, id string) *atomic.Int64 {
	hello := append([]byte{0x10, byte(12 + len(id)), 0, 4, 'M', 'Q', 'T', 'T', 4, 2, 0, 0, 0, byte(len(id))}, id...)
	var logins atomic.Int64
	var device sync.WaitGroup
	t.Cleanup(device.Wait)
	device.Go(func() {
		for pause := time.Tick(50 * time.Millisecond); t.Context().Err() == nil; <-pause {
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				continue
			}
			_ = conn.SetDeadline(time.Now().Add(wait.Patience))
			answer := make([]byte, 4)
			_, _ = conn.Write(hello) // the read fails too
			if _, err := io.ReadFull(conn, answer); err == nil && answer[3] == 0 {
				logins.Add(1)
			}
			_ = conn.Close()
		}
	})
	return &logins
}

func TestComeBackFromS3(t *testing.T) {
	s := &site{t: t, dir: t.TempDir()}
	s.env = []string{"PATH=" + os.Getenv("PATH"), "IMCTL_CONTEXT=" + filepath.Join(s.dir, "context.json")}
	s.env = append(s.env, "GORACE=atexit_sleep_ms=0")
	for name, value := range s3test.Start(t) {
		s.env = append(s.env, name+"="+value)
	}
	defer s.killAll()
	setUp := blocks(t, "operate/recovery.md#Set up backups", "sh")
	keygen, start := setUp[0], strings.TrimSpace(setUp[1])
	steps := blocks(t, "operate/recovery.md#Come back after losing all nodes", "sh")
	list, comeBack, restore := steps[0], strings.TrimSpace(steps[1]), steps[2]
	const send, history = "imctl client send --as alice --to bob --keep ", "imctl history bob --with alice"

	s.until(keygen+"\nimctl backup keygen wrong.key", "^age1")
	s.start("a1", "imctl node start --config imroute.yaml") // so that the first backup has the message
	s.until(send+"precious", "")
	s.until("imctl route ban mqtt~~eve", "")
	s.start("a2", start)
	s.start("a3", start)
	backup := s.until(list, `s3://\S+\.age`)
	s.env = append(s.env, "BACKUP="+backup)
	s.until(send+"latecomer", "")
	s.until("imctl store verify", "the same") // a1 has it, whichever node writes
	s.until("! imctl cluster backup stopped --data a1/data", "is running")
	s.killAll()

	s.until("rm -f a1/data/secrets/history", "") // as after a crash right after the first message
	const fingerprint = "find a1/data/raft a1/data/history -type f | sort | xargs cksum | cksum"
	before := s.until(fingerprint, `\d+`)
	s.until("imctl cluster backup s3://acme-backups/stopped --data a1/data", "s3://acme-backups/stopped: ")
	s.until("test ! -e a1/data/backup.tmp", "")
	s.until(fingerprint, before)
	s.until("rm -r a1 a2 a3", "")

	s.mqtt = ports.Free(t)
	banned, meter := reconnect(t, s.mqtt, "eve"), reconnect(t, s.mqtt, "meter")
	for _, name := range []string{"b1", "b2", "b3"} {
		s.start(name, comeBack)
	}
	s.until("imctl cluster health", "may fail: 1")
	s.until(history, "alice: precious")
	if wait.Until(t, "a device logs in", func() bool { return meter.Load() > 0 }); banned.Load() > 0 {
		t.Error("a banned device has logged in")
	}
	s.killAll()

	s.mqtt = ""
	s.start("c1", start+" --backup-keep 1")
	s.until(list, s.until("imctl cluster status", `cluster: +(\w+)`)) // the empty cluster has made a backup
	s.until(`! imctl cluster restore "$BACKUP" --identity wrong.key`, "wrong key")
	s.until(`! imctl cluster restore "$BACKUP"`, "is encrypted")
	s.restore(restore)
	s.until(history, "alice: precious")

	s.until("imctl cluster backup - --encrypt-to backup.pub > piped", "")
	s.restore("imctl cluster restore s3://acme-backups/stopped --replace --yes")
	s.until(history, "alice: latecomer")
	s.until("! head -c 1000 piped | imctl cluster restore - --identity backup.key", "incomplete or damaged")
	s.restore("cat piped | imctl cluster restore - --identity backup.key --replace --yes")
	s.until(history+" > now; cat now; ! grep latecomer now", "alice: precious")
}
