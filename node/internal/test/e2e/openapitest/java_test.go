package openapitest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"imroute/node/admin"
)

func TestJava(t *testing.T) {
	const generator = "openapi-generator-cli-7.27.0.jar"
	dir := workspace(t, sources+"/java", "*.java")
	downloads, err := filepath.Abs(sources + "/java/target")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{generator, "dependency"} {
		if _, err := os.Stat(filepath.Join(downloads, name)); err != nil {
			t.Skip("OpenAPI Generator is not installed: see make tools")
		}
		if err := os.Symlink(filepath.Join(downloads, name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}

	const generate = "-jar " + generator + " generate -g java --library native -i openapi.yaml -o api"
	inManual(t, "java "+generate)
	// These options only save time.
	const quick, onlyCode = "-XX:TieredStopAtLevel=1", "apiTests=false,apiDocs=false,modelTests=false,modelDocs=false"
	run(t, dir, "java "+quick+" "+generate+" --global-property "+onlyCode)
	const source = "api/src/main/java"
	hasEveryCall(t, filepath.Join(dir, source, "org/openapitools/client/api/DefaultApi.java"))

	const javac, classes = "javac -J" + quick + " -encoding UTF-8 -d classes -cp ", "classes:dependency/*"
	all, err := filepath.Glob(filepath.Join(dir, source, "org/openapitools/client/*/*.java"))
	if err != nil {
		t.Fatal(err)
	}
	run(t, dir, javac+classes+" -sourcepath "+source+" "+strings.Join(all, " "))
	run(t, dir, javac+classes+" --release 25 -Xlint:all,-path,-classfile -Werror BackEnd.java Hooks.java")
	useBackEnd(t, dir, "java", quick, "-cp", classes, "BackEnd")
}

// hasEveryCall checks that a generated class has a method for each operation of the HTTP API.
func hasEveryCall(t *testing.T, file string) {
	t.Helper()
	class, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	paths, _, _ := strings.Cut(string(admin.OpenAPI), "\nwebhooks:")
	operations := regexp.MustCompile(`operationId: (\w+)`).FindAllStringSubmatch(paths, -1)
	if len(operations) < 100 {
		t.Fatalf("openapi.yaml has only %d operations", len(operations))
	}
	for _, op := range operations {
		if !strings.Contains(string(class), " "+op[1]+"(") {
			t.Errorf("the client lacks %s", op[1])
		}
	}
}
