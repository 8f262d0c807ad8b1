package guidestest

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"imroute/node/internal/test/faults"
	"imroute/node/internal/test/kit/nameserver"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const (
	repository = "../../../../../"
	labPath    = "/run/lab/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	insideLab  = "IMROUTE_INSIDE_LAB"
)

func TestMain(m *testing.M) {
	tier.PackageLong()
	os.Exit(child.Main(m))
}

func need(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("needs %s", program)
		}
	}
}

// needLab skips the test unless this machine can make hosts.
func needLab(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, for namespaces and a service user")
	}
	need(t, "bash", "ip", "unshare", "nsenter", "setpriv", "flock", "useradd", "openssl", "curl")
	const try = `ip link add lan type bridge && mount -t tmpfs tmpfs /run && mkdir /run/u /run/w &&
		mount -t overlay overlay -o lowerdir=/etc,upperdir=/run/u,workdir=/run/w /etc`
	if out, err := exec.Command("unshare", "--net", "--pid", "--fork", "--mount-proc", "sh", "-c", try).CombinedOutput(); err != nil {
		t.Skipf("needs namespaces, a bridge and overlayfs: %v: %s", err, out)
	}
}

// isolate runs the test again as the first process of new namespaces, and the story there. No packet
// leaves them, and the kernel removes all processes and mounts at the end.
func isolate(t *testing.T, story func(*lab)) {
	if os.Getenv(insideLab) != "" && os.Getpid() == 1 {
		story(newLab(t))
		return
	}
	cmd := exec.CommandContext(t.Context(), "unshare", "--net", "--pid", "--kill-child", "--mount-proc",
		os.Args[0], "-test.v", "-test.timeout=15m", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), insideLab+"=1", "IMCTL="+faults.Binary(t), "EXAMPLES="+examplesFolder(t))
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
}

// lab is the network 10.0.0.0/24. Its host "laptop" has imctl.
type lab struct {
	*testing.T
	names *nameserver.Server
}

func newLab(t *testing.T) *lab {
	l := &lab{T: t}
	l.setUp(`mount -t tmpfs -o mode=755 tmpfs /run
		install -d /run/lab /run/lab/bin
		install testdata/bin/* /run/lab/bin
		install "$IMCTL" /run/lab/imctl
		cp -r ` + repository + `cli/internal/dist/package /run/lab
		ip link set lo up
		ip link add lan up type bridge
		ip addr add 10.0.0.254/24 dev lan`)
	conn, err := net.ListenPacket("udp", "10.0.0.254:53")
	l.check(err)
	l.names = nameserver.Serve(conn)
	t.Cleanup(l.names.Close)
	t.Cleanup(l.showJournals)
	l.boot("laptop", 100)
	l.run("laptop", "ln -s /run/lab/imctl /usr/local/bin")
	return l
}

func (l *lab) check(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

// setUp runs a script outside the hosts.
func (l *lab) setUp(script string) {
	l.Helper()
	if out, err := exec.Command("bash", "-ec", script).CombinedOutput(); err != nil {
		l.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func address(number int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(number)}) }

// hosts boots empty hosts at 10.0.0.1 and the following addresses.
func (l *lab) hosts(names ...string) {
	for i, name := range names {
		l.boot(name, i+1)
	}
}

func (l *lab) boot(name string, number int) {
	cmd := exec.Command("unshare", "--net", "--mount", "--uts", "/run/lab/bin/boot", name)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	l.check(err)
	l.check(cmd.Start())
	_, err = bufio.NewReader(out).ReadString('\n')
	l.check(err)
	l.setUp(fmt.Sprintf("ip link add port%d up master lan type veth peer name eth0 netns %d", number, cmd.Process.Pid))
	l.run(name, fmt.Sprintf("ip addr add %s/24 dev eth0; ip link set eth0 up", address(number)))
	l.names.Set(name, address(number))
}

// try runs a script as root on a host, up to the first command that fails.
func (l *lab) try(host, script string) (string, error) {
	ctx, cancel := context.WithTimeout(l.Context(), wait.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "/run/lab/bin/ssh", host, "set -e\n"+script)
	cmd.Env, cmd.WaitDelay = []string{"PATH=" + labPath}, 10*time.Second
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// run is try for a script that must succeed, and print something that matches each pattern.
func (l *lab) run(host, script string, patterns ...string) {
	l.Helper()
	out, err := l.try(host, script)
	if err == nil {
		err = match(out, patterns)
	}
	if err != nil {
		l.Fatalf("on %s:\n%s\n%v\n%s", host, script, err, out)
	}
}

// await repeats a script until its output matches all patterns.
func (l *lab) await(host, script string, patterns ...string) {
	l.Helper()
	wait.For(l.T, script+" on "+host, func() error {
		out, _ := l.try(host, script)
		if err := match(out, patterns); err != nil {
			time.Sleep(500 * time.Millisecond) // each attempt starts processes
			return fmt.Errorf("%w in\n%s", err, out)
		}
		return nil
	})
}

func match(out string, patterns []string) error {
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(out) {
			return fmt.Errorf("no match for %q", pattern)
		}
	}
	return nil
}

func (l *lab) showJournals() {
	if !l.Failed() {
		return
	}
	journals, _ := filepath.Glob("/run/lab/hosts/*/journal")
	for _, path := range journals {
		text, _ := os.ReadFile(path)
		l.Logf("%s:\n%s", path, text[max(len(text)-3000, 0):])
	}
}

// page returns the text of a page, whose path begins at docs/operate.
func (l *lab) page(name string) string {
	l.Helper()
	text, err := os.ReadFile(repository + "docs/operate/" + name)
	l.check(err)
	return string(text)
}

// guide returns the first code block below a heading of a page in docs/operate.
func (l *lab) guide(page, heading string) string {
	l.Helper()
	_, section, _ := strings.Cut(l.page(page), "# "+heading+"\n")
	before, rest, found := strings.Cut(section, "\n```")
	if !found || strings.Contains(before, "\n#") {
		l.Fatalf("%s has no code below %q", page, heading)
	}
	_, rest, _ = strings.Cut(rest, "\n")
	block, _, _ := strings.Cut(rest, "```")
	return block
}
