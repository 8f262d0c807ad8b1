//go:build unix

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"imroute/cli/clitest"
	"imroute/testdata/kit/tier"
	"imroute/testdata/kit/wait"
)

const (
	checkout = "../../.."
	tag      = "v0.11.0"
)

var scratch string // for what several tests share

func TestMain(m *testing.M) {
	tier.PackageCI()
	var err error
	if scratch, err = os.MkdirTemp("", "imroute-install-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(scratch)
	m.Run()
}

// needs skips a test in the first two tiers, or if a program is missing.
func needs(t *testing.T, programs ...string) {
	t.Helper()
	tier.Long(t, "builds and installs the product, or needs another program")
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Skip(p + " is not installed")
		}
	}
}

func command(dir string, env []string, args ...string) *exec.Cmd {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), env...)
	return cmd
}

// must runs a command in dir and returns its output.
func must(t *testing.T, dir string, env []string, args ...string) string {
	t.Helper()
	out, err := output(command(dir, env, args...))
	if err != nil {
		t.Fatal(err)
	}
	return string(out)
}

// ownGit keeps the developer's settings, such as hooks and signing, out of the tests.
var ownGit = []string{"GIT_CONFIG_GLOBAL=" + os.DevNull, "GIT_CONFIG_NOSYSTEM=1"}

// publish commits the files of the checkout as they are now into a new repository, and tags them.
var publish = sync.OnceValues(func() (url string, err error) {
	names, err := output(command(checkout, nil, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"))
	if err != nil {
		return "", err
	}
	dir := filepath.Join(scratch, "origin")
	for name := range strings.SplitSeq(strings.TrimSuffix(string(names), "\x00"), "\x00") {
		b, err := os.ReadFile(filepath.Join(checkout, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted, and not yet committed
		}
		if err := errors.Join(err, writeFile(filepath.Join(dir, name), b)); err != nil {
			return "", err
		}
	}
	for _, args := range []string{"init -q", "add -A", "-c user.name=test -c user.email=test@example.org commit -q -m release", "tag " + tag} {
		if _, err := output(command(dir, ownGit, strings.Fields("git "+args)...)); err != nil {
			return "", err
		}
	}
	return "file://" + filepath.ToSlash(dir), nil
})

// origin returns the git URL of the product.
func origin(t *testing.T) string {
	t.Helper()
	needs(t, "git")
	if _, err := os.Stat(filepath.Join(checkout, ".git")); err != nil {
		t.Skip("the source is no git checkout")
	}
	url, err := publish()
	if err != nil {
		t.Fatal(err)
	}
	return url
}

// makeDist runs "make dist" for this machine in a clone, as if there were no Maven,
// and removes all but the result.
var makeDist = sync.OnceValues(func() (string, error) {
	url, _ := publish() // origin has checked the error
	clone, dist := filepath.Join(scratch, "clone"), filepath.Join(scratch, "dist")
	if _, err := output(command(scratch, ownGit, "git", "clone", "-q", url, clone)); err != nil {
		return "", err
	}
	if _, err := output(command(clone, []string{"MAKEFLAGS="}, "make", "dist", "MAVEN=no-maven", "STRICT=", "TARGETS="+host.os+"/"+host.arch)); err != nil {
		return "", err
	}
	return dist, errors.Join(os.Rename(filepath.Join(clone, "dist"), dist), os.RemoveAll(clone))
})

// released returns the path of the file in dist with this ending.
func released(t *testing.T, ending string) string {
	t.Helper()
	needs(t, "make")
	origin(t)
	dist, err := makeDist()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dist, fmt.Sprintf("imroute_%s_%s_%s%s", tag[1:], host.os, host.arch, ending))
}

// installed makes the command for an installed imctl.
type installed func(args ...string) *exec.Cmd

// installedAt runs the binary in an empty folder, where it remembers its cluster.
func installedAt(t *testing.T, binary string) installed {
	home := t.TempDir()
	return func(args ...string) *exec.Cmd {
		cmd := exec.Command(binary, args...)
		cmd.Dir = home
		cmd.Env = []string{"IMCTL_CONTEXT=" + filepath.Join(home, "context.json"), "TMPDIR=" + home}
		return cmd
	}
}

func (imctl installed) prints(t *testing.T, want, line string) {
	t.Helper()
	out, err := output(imctl(strings.Fields(line)...))
	if err != nil || !strings.Contains(string(out), want) {
		t.Fatalf("imctl %s: want %q: %v\n%s", line, want, err, out)
	}
}

// running is a command that goes on until the test ends.
type running struct {
	out   clitest.Buffer
	ended chan struct{}
}

func (imctl installed) start(t *testing.T, args ...string) *running {
	t.Helper()
	r := &running{ended: make(chan struct{})}
	cmd := imctl(args...)
	cmd.Stdout, cmd.Stderr = &r.out, &r.out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = cmd.Wait()
		close(r.ended)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		kill := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
		defer kill.Stop()
		<-r.ended
	})
	return r
}

func (r *running) waitFor(t *testing.T, want string) {
	t.Helper()
	wait.For(t, "the command's output", func() error {
		select {
		case <-r.ended:
			if !strings.Contains(r.out.String(), want) {
				t.Fatalf("the command ended without %q:\n%s", want, r.out.String())
			}
		default:
		}
		if out := r.out.String(); !strings.Contains(out, want) {
			return fmt.Errorf("no %q in:\n%s", want, out)
		}
		return nil
	})
}

// doesItsJob starts a cluster, and has it deliver a stored message and a live one.
func (imctl installed) doesItsJob(t *testing.T, cluster ...string) {
	t.Helper()
	imctl.prints(t, "imctl "+tag+" ", "--version")
	imctl.start(t, cluster...).waitFor(t, " ready")
	imctl.prints(t, "stored", "client send --timeout 1m --as alice --to bob --keep while-away")
	bob := imctl.start(t, "client", "connect", "--timeout", "1m", "--as", "bob", "--missed")
	bob.waitFor(t, "while-away")
	imctl.prints(t, "delivered", "client send --timeout 1m --as alice --to bob --ack client now-here")
	bob.waitFor(t, "now-here")
}

// freePorts are flags of "node start" that keep it away from other tests' nodes.
var freePorts = strings.Fields("--mesh 127.0.0.1:0 --client 127.0.0.1:0 --client-ws 127.0.0.1:0 --admin 127.0.0.1:0")

// founder is the command line of a node that founds a cluster.
func founder(data string) []string {
	return append([]string{"node", "start", "--name", "n1", "--bootstrap", "--data", data}, freePorts...)
}
