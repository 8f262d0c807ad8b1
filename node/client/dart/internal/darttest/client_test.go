//go:build linux

package darttest

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/internal/test/kit/scenario"
)

const guide = root + "/docs/build/flutter.md"

func TestScenariosOnTheVM(t *testing.T) {
	findPrograms(t)
	t.Parallel()
	driver := compile(t, "kernel", "test/driver_vm.dart")
	t.Run("written", func(t *testing.T) { scenario.Test(t, "dart", driver) })
	t.Run("generated", func(t *testing.T) { scenario.TestSeeds(t, "dart", driver) })
}

func TestChecks(t *testing.T) {
	needs(t)
	t.Parallel()
	n := startNode(t)
	secure := httptest.NewUnstartedServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", n.ClientWS },
	})
	secure.Config.ErrorLog = log.New(io.Discard, "", 0) // one client refuses the certificate
	secure.StartTLS()
	defer secure.Close()
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw})
	checks := start(t, "dart", "--enable-asserts", compile(t, "kernel", "test/checks.dart"),
		url(n), "wss://"+secure.Listener.Addr().String(), string(authority), t.TempDir(), dart+"/test/samples")
	checks.finish(t)
	t.Log(strings.Join(checks.output(), "\n"))
}

func TestExampleSurvivesAKill(t *testing.T) {
	needs(t)
	t.Parallel()
	chat, folder, n := compile(t, "kernel", "example/chat.dart"), t.TempDir(), startNode(t)
	unreachable := httptest.NewServer(http.NotFoundHandler())
	defer unreachable.Close()
	ann := start(t, "dart", chat, "ws://"+unreachable.Listener.Addr().String(), "ann/phone", "bob", folder)
	ann.enter(t, "one")
	ann.enter(t, "größe")
	ann.await(t, "* waiting for a connection: größe")
	ann.kill()

	// The second start finds the outbox as if the first had been killed before its results.
	copied := t.TempDir()
	if err := os.CopyFS(copied, os.DirFS(folder)); err != nil {
		t.Fatal(err)
	}
	bob := start(t, "dart", chat, url(n), "bob", "ann")
	for i, saved := range []string{folder, copied} {
		ann = start(t, "dart", chat, url(n), "ann/phone", "bob", saved)
		ann.enter(t, fmt.Sprint("start ", i))
		bob.await(t, fmt.Sprint("ann: start ", i))
		bob.enter(t, fmt.Sprint("answer ", i))
		ann.await(t, fmt.Sprint("bob: answer ", i))
		ann.finish(t)
	}
	bob.finish(t)
	got := slices.DeleteFunc(bob.output(), func(line string) bool { return strings.HasPrefix(line, "* ") })
	want := []string{"ann: one", "ann: größe", "ann: start 0", "bob: answer 0", "ann: start 1", "bob: answer 1"}
	if !slices.Equal(got, want) {
		t.Errorf("bob sees %q, want %q", got, want)
	}
}

// blocks returns the code blocks of the guide that are in a language.
func blocks(t *testing.T, language string) (code []string) {
	t.Helper()
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(read(t, guide), -1) {
		code = append(code, m[1])
	}
	if len(code) == 0 {
		t.Fatalf("the guide has no block of %s", language)
	}
	return code
}

// TestGuideOutsideTheCheckout installs the package from git, runs the guide's first program, and
// compiles all its other code that needs no Flutter.
func TestGuideOutsideTheCheckout(t *testing.T) {
	needs(t, "git")
	t.Parallel()
	clone, project, n := t.TempDir(), t.TempDir(), startNode(t)
	if err := os.CopyFS(clone+"/node/client/dart", os.DirFS(dart)); err != nil {
		t.Fatal(err)
	}
	run(t, clone, "git", "init")
	run(t, clone, "git", "add", ".")
	run(t, clone, "git", "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--no-gpg-sign", "-m", "Test")
	write(t, project+"/pubspec.yaml", strings.Replace(blocks(t, "yaml")[0], "/path/to/imroute", clone, 1))
	code := slices.DeleteFunc(blocks(t, "dart"), func(block string) bool { return strings.Contains(block, "Widget") })
	write(t, project+"/main.dart", strings.Replace(strings.Join(code, "\n"), "ws://127.0.0.1:7902", url(n), 1))
	run(t, project, "env", "PUB_CACHE="+t.TempDir(), "dart", "pub", "get")
	run(t, project, "dart", "compile", "kernel", "main.dart")

	ann := start(t, "dart", project+"/main.dill", "ann", "bob")
	ann.await(t, "[ann: hello from ann]")
	start(t, "dart", project+"/main.dill", "bob", "ann")
	ann.await(t, "[ann: hello from ann, bob: hello from bob]")
}

func TestCodesAreThoseOfTheNode(t *testing.T) {
	source := read(t, dart+"/lib/src/api/errors.dart")
	named := regexp.MustCompile(`(?m)^  (\d+): '(\w+)',$`).FindAllStringSubmatch(source, -1)
	if len(named) == 0 {
		t.Fatal("errors.dart names no codes")
	}
	for _, m := range named {
		if number, _ := strconv.Atoi(m[1]); wire.Code(number).String() != m[2] {
			t.Errorf("code %s is %s, not %s", m[1], wire.Code(number), m[2])
		}
	}
}
