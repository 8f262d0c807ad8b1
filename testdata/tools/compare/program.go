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
	dir, err := r.folder()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, folder)
	if r.ofRelease {
		if folder, err = r.copyToRelease(folder); err != nil {
			return "", err
		}
	}
	_, err = output("go", "build", "-C", folder, "-o", path, ".")
	return path, err
}

func (r *rig) copyToRelease(folder string) (string, error) {
	if *releaseSource == "" {
		return "", errors.New("this row needs -release-source")
	}
	copied, err := os.MkdirTemp(filepath.Join(*releaseSource, "testdata/tools/compare"), folder)
	if err != nil {
		return "", err
	}
	r.atStop(func() { _ = os.RemoveAll(copied) })
	return copied, os.CopyFS(copied, os.DirFS(folder))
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
	pid string
	in  *json.Encoder
	out *json.Decoder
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
	return instance{fmt.Sprint(cmd.Process.Pid), json.NewEncoder(in), json.NewDecoder(out)}, nil
}

// awaitReady reads the string that a program prints once it has started.
func (in instance) awaitReady() error {
	if err := in.out.Decode(new(string)); err != nil {
		return fmt.Errorf("an instance did not start: %w", err)
	}
	return nil
}
