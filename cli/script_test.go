package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"imroute/cli/kit"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

// TestScripts runs the stories in testdata/script. They use real processes and show what a user
// can do. The stories have these commands in addition to those of testscript:
//
//	start NAME PROG ARGS…     run a program in the background; output files: NAME.out and NAME.err
//	signal NAME SIG           send TERM, INT or KILL to a background program
//	signalpid PID SIG         send a signal to any process of the story
//	ended NAME [CODE]         wait for the end of a program, and check its exit code if one is given
//	waitline FILE RE [VAR]    wait for a matching line in FILE; VAR gets the first group
//	waitfor RE PROG ARGS…     repeat a program until it succeeds and its output matches
//	waitcode CODE PROG ARGS…  repeat a program until it exits with CODE; output files: waitcode.out and waitcode.err
//	exitcode CODE PROG ARGS…  run a program once; output files: exitcode.out and exitcode.err
//	http CODE METHOD URL [BODY]   send one request, with $BEARER as token if set; answer: http.out
//	port VAR…                 set variables to free loopback addresses
//	udpport VAR               set a variable to a free UDP port number
//
// In a quick story, $PORT_BASE begins a reserved range of ports for "imctl dev". Every wait fails after
// scriptWait. At the end of a story, all remaining programs are killed.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: filepath.Join("..", "testdata", "script"),
		Setup: func(env *testscript.Env) error {
			t := env.T().(testing.TB)
			if quickStory.MatchString(filepath.Base(env.WorkDir)) {
				env.Setenv("PORT_BASE", strconv.Itoa(ports.Base(t)))
			} else {
				tier.Long(t, "a further story with whole clusters")
			}
			env.Setenv("IMCTL_CONTEXT", filepath.Join(env.WorkDir, "context.json"))
			env.Setenv("TMPDIR", filepath.Join(env.WorkDir, ".tmp"))
			env.Setenv("CHART", kit.Absolute("deploy/chart"))
			env.Setenv("DOCS", kit.Absolute("../docs"))
			env.Values[jobsKey{}] = &jobs{byName: map[string]*job{}}
			env.Defer(func() { logErrorOutputs(t, env.WorkDir) })
			return nil
		},
		Condition: func(name string) (bool, error) {
			if name != "root" {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return os.Geteuid() == 0, nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"start": scriptStart, "signal": scriptSignal, "signalpid": scriptSignalPID, "ended": scriptEnded,
			"waitline": scriptWaitLine, "waitfor": scriptWaitFor, "waitcode": scriptWaitCode, "exitcode": scriptExitCode, "http": scriptHTTP, "port": scriptPort, "udpport": scriptUDPPort,
		},
	})
}

// logErrorOutputs shows the ends of the nodes' logs, and of the other error outputs, if a story has failed.
func logErrorOutputs(t testing.TB, dir string) {
	const tailBytes = 8 << 10
	if !t.Failed() {
		return
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*.err"))
	for _, file := range files {
		if text, _ := os.ReadFile(file); len(text) > 0 {
			t.Logf("the end of %s:\n%s", filepath.Base(file), text[max(0, len(text)-tailBytes):])
		}
	}
}

// quickStory matches the folders of the stories in the quick suite. They may use no fixed port, and no default one.
var quickStory = regexp.MustCompile(`-([1-5]_\w+|9_groups|a2_stored|dev_at_once)$`)

// scriptWait limits a story that hangs.
const scriptWait = 4 * time.Minute

type jobsKey struct{}

// jobs holds the background processes of one story.
type jobs struct {
	mu     sync.Mutex
	byName map[string]*job
}

type job struct {
	cmd  *exec.Cmd
	done chan struct{}
	err  error // valid once done is closed
}

func job1(ts *testscript.TestScript, name string) *job {
	j := started(ts, name)
	if j == nil {
		ts.Fatalf("nothing called %s was started", name)
	}
	return j
}

func started(ts *testscript.TestScript, name string) *job {
	js := ts.Value(jobsKey{}).(*jobs)
	js.mu.Lock()
	defer js.mu.Unlock()
	return js.byName[name]
}

func need(ts *testscript.TestScript, neg bool, args []string, n int, usage string) {
	if neg {
		ts.Fatalf("! is not understood here")
	}
	if len(args) < n {
		ts.Fatalf("usage: %s", usage)
	}
}

// command creates a command with the folder and the environment of the story.
func command(ts *testscript.TestScript, args []string) *exec.Cmd {
	path, err := exec.LookPath(args[0]) // testscript.Main has added imctl to the PATH
	ts.Check(err)
	cmd := exec.Command(path, args[1:]...)
	cmd.Dir = ts.MkAbs(".")
	for _, k := range []string{
		"PATH", "HOME", "TMPDIR", "WORK", "IMCTL_CONTEXT", "IMCTL_ADDR", "IMCTL_TOKEN", "KUBECONFIG", "NO_COLOR", "SYSTEMROOT", "GOCOVERDIR",
		"IMROUTE_LEASE", "IMROUTE_QUIET", "IMROUTE_HEARTBEAT", "IMROUTE_ELECTION", "IMROUTE_ZONE",
	} {
		if v := ts.Getenv(k); v != "" {
			cmd.Env = append(cmd.Env, k+"="+v)
		}
	}
	return cmd
}

func scriptStart(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 2, "start NAME PROG ARGS…")
	name := args[0]
	out, err := os.Create(ts.MkAbs(name + ".out"))
	ts.Check(err)
	errs, err := os.Create(ts.MkAbs(name + ".err"))
	ts.Check(err)
	cmd := command(ts, args[1:])
	cmd.Stdout, cmd.Stderr = out, errs
	ts.Check(cmd.Start())
	j := &job{cmd: cmd, done: make(chan struct{})}
	go func() {
		j.err = cmd.Wait()
		_ = out.Close()
		_ = errs.Close()
		close(j.done)
	}()
	js := ts.Value(jobsKey{}).(*jobs)
	js.mu.Lock()
	js.byName[name] = j
	js.mu.Unlock()
	ts.Defer(func() {
		// SIGTERM first, so that "imctl dev" can stop its nodes; SIGKILL if the process does not
		// end.
		_ = cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-j.done:
		case <-time.After(time.Minute):
			_ = cmd.Process.Kill()
			<-j.done
		}
	})
}

var signals = map[string]os.Signal{"TERM": syscall.SIGTERM, "INT": os.Interrupt, "KILL": os.Kill, "HUP": syscall.SIGHUP}

func scriptSignal(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 2, "signal NAME SIG")
	ts.Check(job1(ts, args[0]).cmd.Process.Signal(signals[args[1]]))
}

func scriptSignalPID(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 2, "signalpid PID SIG")
	pid, err := strconv.Atoi(args[0])
	ts.Check(err)
	p, err := os.FindProcess(pid)
	ts.Check(err)
	ts.Check(p.Signal(signals[args[1]]))
}

func scriptEnded(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 1, "ended NAME [CODE]")
	j := job1(ts, args[0])
	select {
	case <-j.done:
	case <-time.After(scriptWait):
		ts.Fatalf("%s is still running", args[0])
	}
	if len(args) > 1 && strconv.Itoa(j.cmd.ProcessState.ExitCode()) != args[1] {
		ts.Fatalf("%s ended with %v, want %s:\n%s", args[0], j.cmd.ProcessState, args[1], ts.ReadFile(args[0]+".err"))
	}
}

// eventually calls try until it returns ok or a deadline passes.
func eventually(ts *testscript.TestScript, try func() (ok bool, state string)) {
	err := wait.Within(scriptWait, func() error {
		if ok, state := try(); !ok {
			return errors.New(state)
		}
		return nil
	})
	if err != nil {
		ts.Fatalf("did not come about within %s; last:\n%s", scriptWait, err)
	}
}

func scriptWaitLine(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 2, "waitline FILE RE [VAR]")
	re, err := regexp.Compile("(?m)" + args[1])
	ts.Check(err)
	name := strings.TrimSuffix(args[0], ".out")
	eventually(ts, func() (bool, string) {
		over := false
		if j := started(ts, name); j != nil {
			select {
			case <-j.done:
				over = true
			default:
			}
		}
		b, err := os.ReadFile(ts.MkAbs(args[0]))
		if err != nil {
			return false, err.Error()
		}
		m := re.FindSubmatch(b)
		if m == nil {
			said, _ := os.ReadFile(ts.MkAbs(name + ".err"))
			text := string(b) + "and to its error output:\n" + string(said)
			if over {
				ts.Fatalf("%s has ended, and wrote no such line: %s", name, text)
			}
			return false, text
		}
		if len(args) > 2 {
			ts.Setenv(args[2], string(m[len(m)-1]))
		}
		return true, ""
	})
}

// attempt runs a program once.
func attempt(ts *testscript.TestScript, args []string) (stdout, stderr []byte, code int) {
	cmd := command(ts, args)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil && cmd.ProcessState == nil {
		ts.Fatalf("%v", err)
	}
	return out.Bytes(), errs.Bytes(), cmd.ProcessState.ExitCode()
}

func scriptWaitFor(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 2, "waitfor RE PROG ARGS…")
	re, err := regexp.Compile("(?ms)" + args[0])
	ts.Check(err)
	eventually(ts, func() (bool, string) {
		out, errs, code := attempt(ts, args[1:])
		ts.Check(os.WriteFile(ts.MkAbs("waitfor.out"), out, 0o600))
		return code == 0 && re.Match(out), fmt.Sprintf("exit code %d\n%s%s", code, out, errs)
	})
}

func scriptWaitCode(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 2, "waitcode CODE PROG ARGS…")
	eventually(ts, func() (bool, string) {
		out, errs, code := attempt(ts, args[1:])
		ts.Check(os.WriteFile(ts.MkAbs("waitcode.out"), out, 0o600))
		ts.Check(os.WriteFile(ts.MkAbs("waitcode.err"), errs, 0o600))
		return strconv.Itoa(code) == args[0], fmt.Sprintf("exit code %d\n%s%s", code, out, errs)
	})
}

func scriptExitCode(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 2, "exitcode CODE PROG ARGS…")
	out, errs, code := attempt(ts, args[1:])
	ts.Logf("[stdout]\n%s[stderr]\n%s", out, errs)
	ts.Check(os.WriteFile(ts.MkAbs("exitcode.out"), out, 0o600))
	ts.Check(os.WriteFile(ts.MkAbs("exitcode.err"), errs, 0o600))
	if strconv.Itoa(code) != args[0] {
		ts.Fatalf("exit code %d, want %s", code, args[0])
	}
}

func scriptHTTP(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 3, "http CODE METHOD URL [BODY]")
	req, err := http.NewRequest(args[1], args[2], strings.NewReader(strings.Join(args[3:], " ")))
	ts.Check(err)
	if token := ts.Getenv("BEARER"); token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	c := &http.Client{Timeout: scriptWait, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := c.Do(req)
	ts.Check(err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	ts.Check(err)
	ts.Logf("%s\n%s", resp.Status, b)
	ts.Check(os.WriteFile(ts.MkAbs("http.out"), b, 0o600))
	if strconv.Itoa(resp.StatusCode) != args[0] {
		ts.Fatalf("%s, want %s", resp.Status, args[0])
	}
}

func scriptPort(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 1, "port VAR…")
	for _, name := range args {
		ts.Setenv(name, freeAddr(ts))
	}
}

func freeAddr(ts *testscript.TestScript) string {
	addr, release, err := ports.Reserve()
	ts.Check(err)
	ts.Defer(release)
	return addr
}

func scriptUDPPort(ts *testscript.TestScript, neg bool, args []string) {
	need(ts, neg, args, 1, "udpport VAR")
	_, port, err := net.SplitHostPort(freeAddr(ts))
	ts.Check(err)
	ts.Setenv(args[0], port)
}
