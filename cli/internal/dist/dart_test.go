package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"imroute/node"
)

func TestDartVersion(t *testing.T) {
	pubspec, err := os.ReadFile(filepath.Join("../../..", dartSource, "pubspec.yaml"))
	release, _, _ := strings.Cut(npmVersion(node.Version), "-")
	if err != nil || !strings.Contains(string(pubspec), "\nversion: "+release) {
		t.Errorf("pubspec.yaml does not have the version %s: %v", release, err)
	}
}

func TestDartPackage(t *testing.T) {
	needs(t, "tar", "dart")
	dir := t.TempDir()
	archive, err := writeDart("../../..", "v1.2.3-4-g0123abc", dir)
	if err != nil {
		t.Fatal(err)
	}
	must(t, dir, nil, "tar", "-xf", archive)
	const pubspec = "name: app\nenvironment: {sdk: ^3.7.0}\ndependencies: {imroute: {path: imroute}}\n"
	if err := os.WriteFile(filepath.Join(dir, "pubspec.yaml"), []byte(pubspec), 0o600); err != nil {
		t.Fatal(err)
	}
	env := []string{"DASH__SUPPRESS_ANALYTICS=true", "PUB_CACHE=" + t.TempDir()}
	if out := must(t, dir, env, "dart", "pub", "get", "--offline"); !strings.Contains(out, "imroute 1.2.3-4.g0123abc") {
		t.Errorf("pub reports:\n%s", out)
	}
	must(t, dir, env, "dart", "compile", "kernel", "imroute/example/chat.dart")
}
