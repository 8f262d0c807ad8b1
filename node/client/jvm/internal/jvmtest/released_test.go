//go:build linux

package jvmtest

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"imroute/node/internal/test/kit/release"
	"imroute/node/internal/test/kit/scenario"
)

// removedNames have an upgrade step in docs/changelog.md.
var removedNames = []string{
	"imroute.client.Imroute$Builder: public imroute.client.Imroute$Builder returnIfFree();",
	"imroute.client.Settings<B: public B resume();",
}

// The last release's driver is a program that uses nearly all of the SDK. It is compiled against
// that release, as a library would be.
func TestReleasedProgram(t *testing.T) {
	needsBuild(t)
	source := release.Source(t, release.Last)
	today := classPath(t, "client") + ":" + classPath(t, "spring")
	sdk := compileAll(t, source+"/node/client/jvm/[cs]*/src/main/java/imroute/*/*.java", today)
	driver := compileAll(t, source+"/node/client/jvm/client/src/test/java/imroute/driver/*.java", sdk+":"+today)

	t.Run("names", func(t *testing.T) {
		kept := publicNames(t, jvm+"/[cs]*/target/classes")
		for _, name := range publicNames(t, sdk) {
			if !slices.Contains(kept, name) && !slices.Contains(removedNames, name) {
				t.Errorf("the last release had %s", name)
			}
		}
	})
	t.Run("with today's SDK", func(t *testing.T) {
		scenario.TestReleased(t, source, java("-cp", driver+":"+today, "imroute.driver.Driver")...)
	})
	t.Run("with its own SDK", func(t *testing.T) {
		release.OnlyInReleaseCheck(t)
		scenario.TestReleased(t, source, java("-cp", driver+":"+sdk+":"+today, "imroute.driver.Driver")...)
	})
}

func matching(t *testing.T, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	return files
}

// compileAll returns a folder with the classes of the files that match a pattern.
func compileAll(t *testing.T, pattern, classPath string) string {
	t.Helper()
	dir := t.TempDir()
	javac := []string{"javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-parameters", "-encoding", "UTF-8", "-cp", classPath, "-d", dir}
	run(t, ".", append(javac, matching(t, pattern)...)...)
	return dir
}

// publicNames lists the members of the public classes in some folders, each after its class.
func publicNames(t *testing.T, folders string) (names []string) {
	t.Helper()
	listing := run(t, ".", append([]string{"javap", "-protected"}, matching(t, folders+"/imroute/*/*.class")...)...)
	var class string
	for line := range strings.Lines(strings.ReplaceAll(listing, " synchronized ", " ")) {
		switch words := strings.Fields(line); {
		case strings.HasPrefix(line, "public "):
			class = words[slices.IndexFunc(words, func(word string) bool { return strings.Contains(word, ".") })]
			names = append(names, class)
		case !strings.HasPrefix(line, " "):
			class = ""
		case class != "":
			names = append(names, class+": "+strings.TrimSpace(line))
		}
	}
	return names
}
