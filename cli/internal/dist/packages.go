package main

import (
	"bytes"
	"compress/gzip"
	"embed"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// nfpm is run by its version, so that it stays out of go.mod.
const nfpm = "github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0"

//go:embed package
var packageFiles embed.FS

// writePackages adds what only packages have to the staged files, and has nfpm write both formats.
func (r *release) writePackages(t target, stage, name string) error {
	if err := os.CopyFS(stage, packageFiles); err != nil {
		return err
	}
	if err := writeManual(os.DirFS("."), filepath.Join(stage, "package", "manual")); err != nil {
		return err
	}
	unit := filepath.Join(stage, "package", "imroute.service")
	if err := r.save(unit, "deploy", "systemd", "--binary", "/usr/bin/imctl", "--config", "/etc/imroute/imroute.yaml"); err != nil {
		return err
	}
	if err := compressAll(filepath.Join(stage, "man", "man1")); err != nil {
		return err
	}
	for _, file := range []string{name + ".deb", name + ".rpm"} {
		cmd := goCommand(host, "run", "-trimpath", nfpm, "package", "--config", "package/nfpm.yaml", "--target", filepath.Join(r.out, file))
		cmd.Dir = stage
		cmd.Env = append(cmd.Env, "PACKAGE_ARCH="+t.arch, "PACKAGE_VERSION="+packageVersion(r.version))
		if _, err := output(cmd); err != nil {
			return err
		}
		r.files = append(r.files, file)
	}
	return nil
}

// compressAll writes NAME.gz beside each file in dir.
func compressAll(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		file := filepath.Join(dir, e.Name())
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		_, err = w.Write(text)
		if err := errors.Join(err, w.Close(), writeFile(file+".gz", b.Bytes())); err != nil {
			return err
		}
	}
	return nil
}

// described splits the output of git describe: a version, its pre-release, and the commits and
// changes after it.
var described = regexp.MustCompile(`^v?(\d+\.\d+(?:\.\d+)?)(-.+?)??((?:-\d+-g[0-9a-f]+)?(?:-dirty)?)$`)

// packageVersion returns a version that dpkg and rpm accept and sort rightly: a pre-release comes
// before its release, and later commits come after it. version must be numbered.
func packageVersion(version string) string {
	dotted := func(s string) string { return strings.ReplaceAll(strings.TrimPrefix(s, "-"), "-", ".") }
	m := described.FindStringSubmatch(version)
	out := m[1]
	if m[2] != "" {
		out += "~" + dotted(m[2])
	}
	if m[3] != "" {
		out += "+" + dotted(m[3])
	}
	return out
}
