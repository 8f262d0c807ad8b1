package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// program builds the Go program in a folder of this module, and returns its path. For a release, it builds
// the same files in the release's source tree, so that only the library differs.
func (r *rig) program(folder string) (string, error) {
	switch {
	case !r.ofRelease:
		return r.build(folder)
	case *releaseSource == "":
		return "", errors.New("this row needs -release-source")
	}
	return r.programOn(*releaseSource, folder)
}

// programAt builds the program in a folder on the library of a commit, which it takes from the git history.
func (r *rig) programAt(commit, folder string, flags ...string) (string, error) {
	source, err := r.folder()
	if err != nil {
		return "", err
	}
	archive := filepath.Join(source, "source.tar")
	if _, err := output("git", "-C", "../../..", "archive", "-o", archive, commit); err != nil {
		return "", fmt.Errorf("this row needs a clone with commit %s: %w", commit, err)
	}
	if _, err := output("tar", "-xf", archive, "-C", source); err != nil {
		return "", err
	}
	return r.programOn(source, folder, flags...)
}

func (r *rig) programOn(source, folder string, flags ...string) (string, error) {
	copied, err := os.MkdirTemp(filepath.Join(source, "testdata/tools/compare"), folder)
	if err != nil {
		return "", err
	}
	r.atStop(func() { _ = os.RemoveAll(copied) })
	if err := os.CopyFS(copied, os.DirFS(folder)); err != nil {
		return "", err
	}
	return r.build(copied, flags...)
}

// build compiles the program in any folder. With -trimpath, the build cache also serves a source tree that was unpacked anew.
func (r *rig) build(folder string, flags ...string) (string, error) {
	dir, err := r.folder()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, filepath.Base(folder))
	_, err = output("go", append([]string{"build", "-C", folder, "-trimpath", "-o", path}, flags...)...)
	return path, err
}

// freeMeshes returns addresses for the nodes of a program.
func freeMeshes() (meshes []string) {
	for range serverCount {
		meshes = append(meshes, freeAddr())
		lastPort += 4 // a node also opens its mesh port plus four
	}
	return meshes
}

// instance is a running program that reads commands and writes answers, as lines of JSON.
type instance struct {
	pid  string
	data string // its folder
	in   *json.Encoder
	out  *json.Decoder
}

// instance starts a program, and gives it a data folder in the flag -data.
func (r *rig) instance(program string, flags ...string) (instance, error) {
	data, err := r.folder()
	if err != nil {
		return instance{}, err
	}
	cmd := exec.Command(program, append([]string{"-data", data}, flags...)...)
	cmd.Stderr = os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, r.run(cmd, os.Kill)); err != nil {
		return instance{}, err
	}
	return instance{fmt.Sprint(cmd.Process.Pid), data, json.NewEncoder(in), json.NewDecoder(out)}, nil
}

// awaitReady reads the string that a program prints once it has started.
func (in instance) awaitReady() error {
	if err := in.out.Decode(new(string)); err != nil {
		return fmt.Errorf("an instance did not start: %w", err)
	}
	return nil
}
