//go:build linux

package jvmtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"imroute/node/internal/test/faults"
)

// outside copies a project of testdata out of the checkout, and points it to the repository.
func outside(t *testing.T, name, buildFile string) (dir string) {
	t.Helper()
	if os.Getenv("IMROUTE_RELEASE_CHECK") == "" {
		t.Skip("make release-check runs the projects outside the checkout")
	}
	needsBuild(t)
	dir = t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("testdata/"+name)); err != nil {
		t.Fatal(err)
	}
	version := filepath.Base(filepath.Dir(published(t, "imroute-client", ".pom")))
	fill := strings.NewReplacer("@REPOSITORY@", "file://"+absolute(t, jvm+"/target/repository"), "@VERSION@", version)
	write(t, filepath.Join(dir, buildFile), fill.Replace(read(t, filepath.Join(dir, buildFile))))
	return dir
}

func TestOutsideWithMavenAndSpringBoot4(t *testing.T) {
	dir := outside(t, "maven", "pom.xml")
	if err := os.CopyFS(dir+"/src/main", os.DirFS(jvm+"/example/src/main")); err != nil {
		t.Fatal(err)
	}
	run(t, dir, "mvn", "-B", "-q", "package")
	cluster, keyFile := startCluster(t, 1, faults.PatientTimings())
	app := startInstance(t, dir+"/target/chat.jar", keyFile, cluster.Nodes...)
	app.awaitHealth(t)
	app.await(t, "/login?clientId=1002", "1002 is logged in")
	app.await(t, "/send?from=1001&to=1002", "delivered")
}

// buildOnBoot builds the project testdata/boot with a version of Spring Boot, and returns a function that runs it.
func buildOnBoot(t *testing.T, version string, mavenFlags ...string) (start func(args ...string) (output string, err error)) {
	t.Helper()
	dir := outside(t, "boot", "pom.xml")
	write(t, dir+"/pom.xml", strings.Replace(read(t, dir+"/pom.xml"), "@BOOT@", version, 1))
	run(t, dir, append([]string{"mvn", "-B", "-q", "-U", "package"}, mavenFlags...)...)
	return func(args ...string) (string, error) {
		command := append(java("-jar", dir+"/target/app.jar", "--imroute.offline=true"), args...)
		out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput()
		return string(out), err
	}
}

func TestOutsideWithTooOldASpringBoot(t *testing.T) {
	start := buildOnBoot(t, "2.6.15", "-Dokhttp3.version=4.9.3") // its own choice is too old for the SDK
	if out, err := start(); err == nil || !strings.Contains(out, "needs Spring Boot 2.7 or later, and this app has 2.6.15") {
		t.Errorf("the start ends with %v:\n%s", err, out)
	}
	if out, err := start("--imroute.enabled=false"); err != nil {
		t.Errorf("without the starter, the start ends with %v:\n%s", err, out)
	}
	if out, err := start("--spring.main.sources=imroute.spring.ImrouteAutoConfiguration"); err != nil {
		t.Errorf("with the starter's configuration as a source, the start ends with %v:\n%s", err, out)
	}
}

func TestOutsideRestClients(t *testing.T) {
	const okHttp = "OkHttp3ClientHttpRequestFactory"
	for _, version := range []string{"2.7.18", "3.3.13", "3.4.13"} {
		t.Run(version, func(t *testing.T) {
			start := buildOnBoot(t, version)
			for _, setting := range []string{"enabled=true", "enabled=off", "restore-rest-client=no"} {
				out, err := start("--imroute." + setting)
				detects := version < "3.4" && setting == "restore-rest-client=no"
				if err != nil || !strings.Contains(out, "chosen: "+okHttp) ||
					strings.Contains(out, "bean: "+okHttp) != detects ||
					strings.Contains(out, "new: "+okHttp) != (detects || version < "3") {
					t.Errorf("with %s, the app ends with %v:\n%s", setting, err, out)
				}
			}
		})
	}
}

func TestOutsideWithGradleAndOkHttp5(t *testing.T) {
	dir := outside(t, "gradle", "build.gradle")
	if _, err := exec.LookPath("gradle"); err != nil {
		t.Skip("gradle is not installed: make tools-gradle")
	}
	cluster := faults.Start(t, faults.Options{Nodes: 1, Timings: faults.PatientTimings()})
	out := run(t, dir, "gradle", "--no-daemon", "-q", "run", "--args="+url(cluster.Nodes[0]))
	if !strings.Contains(out, "ann got hello") {
		t.Errorf("the program prints %s", out)
	}
}
