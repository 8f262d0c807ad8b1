//go:build linux

package jvmtest

import (
	"regexp"
	"strings"
	"testing"
)

const example = jvm + "/example/src/main/java/imroute/example/Chat.java"

func withoutSpace(text string) string { return strings.Join(strings.Fields(text), "") }

func blocks(t *testing.T, guide, language string) (code []string) {
	t.Helper()
	page := read(t, root+"/docs/build/"+guide)
	for _, m := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(page, -1) {
		code = append(code, m[1])
	}
	if len(code) == 0 {
		t.Fatalf("%s has no block of %s", guide, language)
	}
	return code
}

func TestGuidesShowCompiledCode(t *testing.T) {
	for _, c := range []struct{ guide, language, source string }{
		{"android.md", "kotlin", "/android-guide/src/main/kotlin/Guide.kt"},
		{"spring.md", "java", "/example/src/test/java/imroute/guide/Guide.java"},
	} {
		// In the source, the guide's classes are nested in one.
		source := withoutSpace(strings.ReplaceAll(read(t, jvm+c.source), "static class", "class"))
		for _, block := range blocks(t, c.guide, c.language) {
			if !strings.Contains(source, withoutSpace(block)) {
				t.Errorf("%s lacks this code of %s:\n%s", c.source, c.guide, block)
			}
		}
	}
}

func TestExampleIsShort(t *testing.T) {
	if lines := strings.Count(read(t, example), "\n"); lines >= 60 {
		t.Errorf("the example has %d lines, and its guide promises fewer than 60", lines)
	}
}

func TestVersionIsThatOfTheNextRelease(t *testing.T) {
	next := regexp.MustCompile(`const untagged = "v([\d.]+)`).FindStringSubmatch(read(t, root+"/node/version.go"))[1]
	for _, file := range []string{jvm + "/pom.xml", root + "/docs/build/android.md", root + "/docs/build/spring.md"} {
		if !strings.Contains(read(t, file), next+"-SNAPSHOT") {
			t.Errorf("%s does not name the version %s-SNAPSHOT", file, next)
		}
	}
}
