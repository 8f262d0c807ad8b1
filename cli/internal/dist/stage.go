package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// goCommand returns the go command for a target.
func goCommand(t target, args ...string) *exec.Cmd {
	cmd := exec.Command("go", args...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+t.os, "GOARCH="+t.arch)
	return cmd
}

var host = target{runtime.GOOS, runtime.GOARCH}

func (t target) imctl(dir string) string {
	if t.os == "windows" {
		return filepath.Join(dir, "imctl.exe")
	}
	return filepath.Join(dir, "imctl")
}

// build compiles with the flags of "make build", and so shares its cache. The linker leaves out the
// data for debuggers; stack traces and profiles do not need it.
func (r *release) build(t target, dir string) error {
	module, err := output(exec.Command("go", "list", "-m"))
	if err != nil {
		return err
	}
	link := fmt.Sprintf("-w -X %s/node.Version=%s", strings.TrimSpace(string(module)), r.version)
	_, err = output(goCommand(t, "build", "-trimpath", "-pgo="+r.profile, "-ldflags", link, "-o", t.imctl(dir), "./cli/imctl"))
	return err
}

// writeShared writes the files that are the same for all targets. imctl prints most of them itself.
func (r *release) writeShared() error {
	if err := r.build(host, r.work); err != nil {
		return err
	}
	shared := filepath.Join(r.work, "shared")
	if err := writeManual(os.DirFS("."), shared); err != nil {
		return err
	}
	if _, err := output(exec.Command(host.imctl(r.work), "man", filepath.Join(shared, "man", "man1"))); err != nil {
		return err
	}
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		file := filepath.Join(shared, "completions", "imctl."+strings.Replace(shell, "powershell", "ps1", 1))
		if err := r.save(file, "completion", shell); err != nil {
			return err
		}
	}
	licences, _ := filepath.Glob("LICEN[CS]E*") // the pattern is valid
	for _, name := range licences {
		b, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if err := writeFile(filepath.Join(shared, name), b); err != nil {
			return err
		}
	}
	return nil
}

// save writes the output of imctl to a file.
func (r *release) save(file string, args ...string) error {
	b, err := output(exec.Command(host.imctl(r.work), args...))
	if err != nil {
		return err
	}
	return writeFile(file, b)
}

func writeFile(file string, b []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, b, 0o644)
}

// stage fills dir with the content of a target's archive.
func (r *release) stage(t target, dir string) error {
	if err := os.CopyFS(dir, os.DirFS(filepath.Join(r.work, "shared"))); err != nil {
		return err
	}
	if err := r.build(t, dir); err != nil {
		return err
	}
	if t.os == "linux" {
		if err := r.save(filepath.Join(dir, "Dockerfile"), "deploy", "docker"); err != nil {
			return err
		}
	}
	notices, err := thirdPartyNotices(t)
	if err != nil {
		return err
	}
	return writeFile(filepath.Join(dir, "THIRD-PARTY.txt"), notices)
}

var noticeFile = regexp.MustCompile(`(?i)^(licen[cs]e|notice|copying|edl-v10)[^.]*(\.txt|\.md)?$`)

// thirdPartyNotices joins the licences of the modules in imctl. Most of them must accompany a binary.
func thirdPartyNotices(t target) (text []byte, err error) {
	const format = `{{with .Module}}{{if not .Main}}{{.Path}} {{.Version}}	{{.Dir}}{{end}}{{end}}`
	out, err := output(goCommand(t, "list", "-deps", "-f", format, "./cli/imctl"))
	if err != nil {
		return nil, err
	}
	for _, line := range slices.Compact(slices.Sorted(strings.Lines(string(out)))) {
		module, dir, _ := strings.Cut(strings.TrimSpace(line), "\t")
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if e.IsDir() || !noticeFile.MatchString(e.Name()) {
				continue
			}
			b, err := os.ReadFile(filepath.Join(dir, e.Name()))
			if err != nil {
				return nil, err
			}
			text = fmt.Appendf(text, "==== %s: %s\n\n%s\n\n", module, e.Name(), b)
		}
	}
	return text, nil
}
