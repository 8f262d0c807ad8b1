//go:build linux

package jvmtest

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/tier"
)

const (
	jvm  = "../.."
	root = jvm + "/../../.."
)

func TestMain(m *testing.M) {
	tier.PackageCI()
	os.Exit(child.Main(m))
}

// build does nothing after "make lint", which is how CI needs only one run of Maven.
var build = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("flock", jvm, "make", "-C", root, "lint-jvm") // other packages may build it too
	cmd.Env = append(os.Environ(), "MAKEFLAGS=")
	return cmd.CombinedOutput()
})

func needsBuild(t testing.TB) {
	t.Helper()
	tier.Long(t, "runs the SDK for the JVM")
	buildSDK(t)
}

func buildSDK(t testing.TB) {
	t.Helper()
	for _, program := range []string{"flock", "make", "mvn", "javac"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed: see make tools", program)
		}
	}
	if out, err := build(); err != nil {
		t.Fatalf("make lint-jvm: %v\n%s", err, out)
	}
}

func read(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func write(t testing.TB, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func absolute(t testing.TB, name string) string {
	t.Helper()
	path, err := filepath.Abs(name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func run(t testing.TB, dir string, command ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", command[0], err, out)
	}
	return string(out)
}

// classPath has the classes, tests and libraries of a module.
func classPath(t testing.TB, module string) string {
	t.Helper()
	target := absolute(t, filepath.Join(jvm, module, "target"))
	return target + "/classes:" + target + "/test-classes:" + strings.TrimSpace(read(t, target+"/classpath"))
}

// java returns the command of a JVM that starts quickly.
func java(args ...string) []string {
	return append([]string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}, args...)
}

// startCluster starts nodes that require tokens, and returns the file of their keys too.
func startCluster(t testing.TB, nodes int, timings faults.Timings, flags ...string) (*faults.Cluster, string) {
	t.Helper()
	keyFile := filepath.Join(t.TempDir(), "keys.json")
	secret := base64.StdEncoding.EncodeToString([]byte("the secret of the tests of the JVM"))
	write(t, keyFile, fmt.Sprintf(`[{"kid":"main","alg":"HS256","key":%q}]`, secret))
	args := append([]string{"--dev=false", "--client-keys", keyFile}, flags...)
	return faults.Start(t, faults.Options{Nodes: nodes, Timings: timings, Args: args}), keyFile
}

func url(n *faults.Node) string { return "ws://" + n.ClientWS }
