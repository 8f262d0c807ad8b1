package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

var packaged = []string{
	"usr/bin/imctl", "usr/lib/systemd/system/imroute.service", "etc/imroute/imroute.yaml",
	"usr/share/man/man1/imctl.1.gz", "usr/share/man/man1/imctl-node-start.1.gz",
	"usr/share/bash-completion/completions/imctl", "usr/share/fish/vendor_completions.d/imctl.fish",
	"usr/share/doc/imroute/THIRD-PARTY.txt", "usr/share/doc/imroute/docs/start/install.md",
}

func readText(t *testing.T, path ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestInstallFromDeb runs the command line of the packaged unit with the packaged settings.
func TestInstallFromDeb(t *testing.T) {
	needs(t, "dpkg-deb")
	root := t.TempDir()
	must(t, root, nil, "dpkg-deb", "--extract", released(t, ".deb"), root)
	hasFiles(t, root, append(packaged, "usr/share/zsh/vendor-completions/_imctl")...)
	hasWholeManual(t, filepath.Join(root, "usr/share/doc/imroute"))

	underRoot := strings.NewReplacer(" /", " "+root+"/")
	config := underRoot.Replace(readText(t, root, "etc/imroute/imroute.yaml"))
	if err := os.WriteFile(filepath.Join(root, "etc/imroute/imroute.yaml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	_, line, _ := strings.Cut(readText(t, root, "usr/lib/systemd/system/imroute.service"), "\nExecStart=")
	line, _, _ = strings.Cut(line, "\n")
	words := strings.Fields(underRoot.Replace(" " + line))
	installedAt(t, words[0]).doesItsJob(t, append(words[1:], freePorts...)...)
	hasFiles(t, root, "var/lib/imroute/data/identity/ca.crt")
}

// TestDebScripts installs, upgrades and removes the package under a root of its own.
func TestDebScripts(t *testing.T) {
	needs(t, "dpkg", "useradd")
	if os.Geteuid() != 0 {
		t.Skip("only root can give files to other users")
	}
	deb, root := released(t, ".deb"), t.TempDir()
	for _, name := range []string{"etc/passwd", "etc/group", "var/lib/dpkg/status", "var/lib/imroute/data/kept"} {
		if err := writeFile(filepath.Join(root, name), nil); err != nil {
			t.Fatal(err)
		}
	}
	dpkg := func(args ...string) {
		t.Helper()
		own := []string{"dpkg", "--root", root, "--log", root + "/dpkg.log", "--force-script-chrootless", "--force-depends"}
		must(t, root, nil, append(own, args...)...)
	}
	dpkg("--install", deb)
	if users := readText(t, root, "etc/passwd"); !strings.HasPrefix(users, "imroute:") {
		t.Errorf("the users are %q", users)
	}
	if err := writeFile(filepath.Join(root, "etc/imroute/imroute.yaml"), []byte("name: mine\n")); err != nil {
		t.Fatal(err)
	}
	dpkg("--install", deb)
	dpkg("--remove", "imroute")
	if _, err := os.Stat(filepath.Join(root, "usr/bin/imctl")); err == nil {
		t.Error("imctl is still there")
	}
	if config := readText(t, root, "etc/imroute/imroute.yaml"); config != "name: mine\n" {
		t.Errorf("the operator's settings have become %q", config)
	}
	readText(t, root, "var/lib/imroute/data/kept")
}

func TestRPM(t *testing.T) {
	needs(t, "rpm")
	query := func(args ...string) string {
		return must(t, scratch, nil, append([]string{"rpm", "--dbpath", t.TempDir(), "--query", "--package", released(t, ".rpm")}, args...)...)
	}
	files := query("--list")
	for _, name := range append(packaged, "usr/share/zsh/site-functions/_imctl") {
		if !strings.Contains(files, "/"+name+"\n") {
			t.Errorf("%s is missing", name)
		}
	}
	if got := query("--queryformat", "%{NAME} %{VERSION}"); got != "imroute "+tag[1:] {
		t.Errorf("the package is %q", got)
	}
	if got := query("--configfiles"); got != "/etc/imroute/imroute.yaml\n" {
		t.Errorf("the config files are %q", got)
	}
}

// TestImage builds the archive's Dockerfile without a registry. Many build machines cannot start
// containers, so it then runs imctl in the image's files as the image's user, with chroot.
func TestImage(t *testing.T) {
	needs(t, "podman", "tar")
	dir, root := t.TempDir(), t.TempDir()
	must(t, dir, nil, "tar", "--strip-components=1", "-xzf", released(t, ".tar.gz"))
	store, err := os.MkdirTemp("", "podman-") // it refuses long paths
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(store)
	podman := func(args ...string) string {
		t.Helper()
		own := []string{"podman", "--root", store + "/root", "--runroot", store + "/run", "--tmpdir", store + "/tmp", "--storage-driver", "vfs", "--events-backend", "none"}
		return strings.TrimSpace(must(t, dir, nil, append(own, args...)...))
	}
	podman("build", "--pull=never", "--format", "docker", "--tag", "imroute:test", ".")
	defer podman("rmi", "--all", "--force") // a user without rights could not remove the files
	setting := func(name string) string { return podman("image", "inspect", "--format", name, "imroute:test") }
	if user := setting("{{.Config.User}}"); user != "65532:65532" {
		t.Fatalf("the image's user is %q", user)
	}
	if os.Geteuid() != 0 {
		t.Skip("the image is built, but only root can run its files with chroot")
	}
	must(t, dir, nil, "cp", "-a", podman("image", "mount", "imroute:test")+"/.", root)
	podman("image", "unmount", "imroute:test")

	entry, home := setting("{{index .Config.Entrypoint 0}}"), setting("{{.Config.WorkingDir}}")
	env := strings.Fields(setting(`{{join .Config.Env " "}}`))
	inImage := installed(func(args ...string) *exec.Cmd {
		user := &syscall.SysProcAttr{Chroot: root, Credential: &syscall.Credential{Uid: 65532, Gid: 65532}}
		return &exec.Cmd{Path: entry, Args: append([]string{entry}, args...), Dir: home, Env: env, SysProcAttr: user}
	})
	inImage.doesItsJob(t, founder("/home/nonroot/data")...)
	inImage.prints(t, "ready", "node ready") // the health check
}
