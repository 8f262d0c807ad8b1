// Command dist builds what a release consists of: an archive for each target, a .deb and an .rpm
// for each Linux target, the npm, Python and Dart packages, the Helm chart, and their checksums.
// "make dist" runs it in the root of the module.
package main

import (
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"imroute/node"
)

// release is one run of the command.
type release struct {
	version string
	profile string // for the compiler, or "off"
	out     string // absolute
	work    string // a temporary folder
	files   []string
}

// target is a system that imctl is built for.
type target struct{ os, arch string }

// sdkWriter writes the package of an SDK, or the chart, into the folder out. root is the root of the module.
type sdkWriter func(root, version, out string) (name string, err error)

func main() {
	log.SetFlags(0)
	version := flag.String("version", node.Version, "version of the release, such as v1.2.0")
	out := flag.String("out", "dist", "folder for the files")
	profile := flag.String("pgo", "cli/imctl/imctl.pgo", "the compiler's profile, or off")
	npm := flag.Bool("npm", false, "write only the npm package")
	wheel := flag.Bool("wheel", false, "write only the Python package")
	flag.Parse()
	var only []sdkWriter
	if *npm {
		only = append(only, writeNPM)
	}
	if *wheel {
		only = append(only, writeWheel)
	}
	if err := run(*version, *profile, *out, only, flag.Args()); err != nil {
		log.Fatal("dist: ", err)
	}
}

var validVersion = regexp.MustCompile(`^[0-9A-Za-z][-+.0-9A-Za-z]{0,63}$`)

// numbered makes a name without a release's number, such as a commit, a pre-release of the next release.
func numbered(version string) string {
	if described.MatchString(version) {
		return version
	}
	return node.Version + "." + version
}

func run(version, profile, out string, only []sdkWriter, names []string) (err error) {
	version = numbered(version)
	if !validVersion.MatchString(version) {
		return fmt.Errorf("version %q: want at most 64 letters, digits, dots, hyphens and plus signs", version)
	}
	if len(only) > 0 {
		files, err := writeSDKs(version, out, only...)
		for _, name := range files {
			fmt.Println(filepath.Join(out, name))
		}
		return err
	}
	targets, err := parseTargets(names)
	if err != nil {
		return err
	}
	r := &release{version: version, profile: profile}
	if r.out, err = filepath.Abs(out); err != nil {
		return err
	}
	if err := r.removeFormer(); err != nil {
		return err
	}
	if r.work, err = os.MkdirTemp("", "imroute-dist-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.work)
	if err := r.writeShared(); err != nil {
		return err
	}
	for _, t := range targets {
		if err := r.pack(t); err != nil {
			return fmt.Errorf("%s/%s: %w", t.os, t.arch, err)
		}
	}
	sdks, err := writeSDKs(version, r.out, writeNPM, writeWheel, writeDart, writeChart)
	if err != nil {
		return err
	}
	r.files = append(r.files, sdks...)
	return r.writeChecksums()
}

func writeSDKs(version, out string, writers ...sdkWriter) (files []string, _ error) {
	for _, write := range writers {
		name, err := write(".", version, out)
		if err != nil {
			return files, fmt.Errorf("package of an SDK, or the chart: %w", err)
		}
		files = append(files, name)
	}
	return files, nil
}

func parseTargets(names []string) (targets []target, err error) {
	for _, name := range names {
		system, arch, _ := strings.Cut(name, "/")
		if system == "" || arch == "" {
			return nil, fmt.Errorf("target %q: want SYSTEM/PROCESSOR, such as linux/amd64", name)
		}
		targets = append(targets, target{system, arch})
	}
	if len(targets) == 0 {
		return nil, errors.New("name at least one target, such as linux/amd64")
	}
	return targets, nil
}

const checksums = "checksums.txt"

// removeFormer removes the files of the last run, and nothing else in the folder.
func (r *release) removeFormer() error {
	list, _ := os.ReadFile(filepath.Join(r.out, checksums)) // none before the first run
	for line := range strings.Lines(string(list)) {
		if f := strings.Fields(line); len(f) == 2 && strings.HasPrefix(f[1], "imroute") {
			_ = os.Remove(filepath.Join(r.out, filepath.Base(f[1]))) // it may be gone
		}
	}
	return os.MkdirAll(r.out, 0o755)
}

// pack writes the archive and the packages of one target.
func (r *release) pack(t target) error {
	name := fmt.Sprintf("imroute_%s_%s_%s", packageVersion(r.version), t.os, t.arch)
	name = strings.ReplaceAll(name, "~", "-")
	stage := filepath.Join(r.work, name, name) // an archive has one folder
	if err := r.stage(t, stage); err != nil {
		return err
	}
	archive, write := name+".tar.gz", writeTar
	if t.os == "windows" {
		archive, write = name+".zip", writeZip
	}
	r.files = append(r.files, archive)
	if err := writeArchive(filepath.Join(r.out, archive), filepath.Dir(stage), write); err != nil {
		return err
	}
	if t.os != "linux" {
		return nil
	}
	return r.writePackages(t, stage, name)
}

// writeChecksums writes the list that "sha256sum --check" reads.
func (r *release) writeChecksums() error {
	var list []byte
	for _, name := range r.files {
		b, err := os.ReadFile(filepath.Join(r.out, name))
		if err != nil {
			return err
		}
		list = fmt.Appendf(list, "%x  %s\n", sha256.Sum256(b), name)
		fmt.Println(filepath.Join(r.out, name))
	}
	return os.WriteFile(filepath.Join(r.out, checksums), list, 0o644)
}

// output runs a command and returns what it prints. The error has what it complained of.
func output(cmd *exec.Cmd) ([]byte, error) {
	var complaint strings.Builder
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &complaint)
	}
	return out, nil
}
