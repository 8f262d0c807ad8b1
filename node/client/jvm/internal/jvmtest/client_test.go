//go:build linux

package jvmtest

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"imroute/node/admin"
	"imroute/node/internal/test/faults"
	"imroute/node/internal/test/kit/scenario"
	"imroute/testdata/kit/wait"
)

func TestScenarios(t *testing.T) {
	buildSDK(t)
	scenario.Test(t, java("-cp", classPath(t, "client"), "imroute.driver.Driver")...)
}

func TestGeneratedScenarios(t *testing.T) {
	needsBuild(t)
	scenario.TestSeeds(t, java("-cp", classPath(t, "client"), "imroute.driver.Driver")...)
}

func TestJUnitAgainstANode(t *testing.T) {
	needsBuild(t)
	for module, flags := range map[string][]string{"client": nil, "spring": nil, "example": {"--client-sub-is-user"}} {
		t.Run(module, func(t *testing.T) {
			cluster, keyFile := startCluster(t, 1, faults.PatientTimings(), flags...)
			if module == "client" { // its users join groups with plain tokens
				wait.For(t, "open groups", func() error {
					return cluster.Nodes[0].Admin().SetGroupDefault(t.Context(), admin.EveryTenant, admin.AccessOpen)
				})
			}
			classes := absolute(t, filepath.Join(jvm, module, "target/test-classes"))
			libraries := classPath(t, module)
			if module == "spring" { // its tests use Spring Boot 3, and only an app of Spring Boot 4 has this library
				libraries = regexp.MustCompile(`[^:]*spring-boot-health[^:]*`).ReplaceAllString(libraries, classes)
			}
			t.Log(run(t, ".", java("-Dimroute.urls="+url(cluster.Nodes[0]), "-Dimroute.key-file="+keyFile,
				"-cp", libraries, "org.junit.platform.console.ConsoleLauncher", "execute", "--scan-classpath", classes,
				"--include-classname", ".*IT", "--fail-if-no-tests", "--disable-banner", "--disable-ansi-colors")...))
		})
	}
}

// published returns the one file of an artifact in the repository that has this ending.
func published(t *testing.T, artifact, ending string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(jvm, "target/repository/imroute", artifact, "*", "*"+ending))
	if err != nil || len(files) != 1 {
		t.Fatalf("%s has %v with the ending %s: %v", artifact, files, ending, err)
	}
	return files[0]
}

func TestRepositoryHasSourcesAndJavadoc(t *testing.T) {
	needsBuild(t)
	for _, artifact := range []string{"imroute-client", "imroute-spring-boot-starter"} {
		published(t, artifact, "-sources.jar")
		published(t, artifact, "-javadoc.jar")
		if pom := read(t, published(t, artifact, ".pom")); strings.Contains(pom, "${") || strings.Contains(pom, "<parent>") {
			t.Errorf("the POM of %s is not complete:\n%s", artifact, pom)
		}
	}
}

func TestJarSuitsPhones(t *testing.T) {
	needsBuild(t)
	name := strings.TrimSuffix(published(t, "imroute-client", ".pom"), ".pom") + ".jar"
	if info, err := os.Stat(name); err != nil || info.Size() > 400<<10 {
		t.Fatalf("want a jar of at most 400 KiB: %v, %v", info, err)
	}
	jar, err := zip.OpenReader(name)
	if err != nil {
		t.Fatal(err)
	}
	defer jar.Close()
	classes, err := fs.Glob(jar, "imroute/client/*.class")
	if err != nil || len(classes) == 0 {
		t.Fatal("no classes:", err)
	}
	const java8 = 52
	for _, class := range classes {
		code, err := fs.ReadFile(jar, class)
		if err != nil || code[7] != java8 {
			t.Fatalf("%s is no class of Java 8: %v", class, err)
		}
		for _, reflection := range []string{"java/lang/reflect/", "forName", "ServiceLoader", "com/google/gson/Gson"} {
			// Held looks up whether a listener has its own onFinish, and assumes so if the name is gone.
			harmless := class == "imroute/client/Held.class" && reflection == "java/lang/reflect/"
			if bytes.Contains(code, []byte(reflection)) && !harmless {
				t.Errorf("%s uses %s, which a shrinker can break", class, reflection)
			}
		}
	}
}
