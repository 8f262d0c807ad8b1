package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// buildFlags are fixed, because a seed holds only for one binary.
var buildFlags = []string{"-vet=off", "-trimpath", "-tags=long", "-gcflags=all=-dwarf=false", "-ldflags=-w"}

// binary has the tests of one package.
type binary struct {
	path  string
	dir   string // of the package, where its tests run
	fixed bool   // a seed decides the whole run
}

// build compiles a package's tests into the folder work. Where the overlay does not fit, it says so and does without.
func build(ctx context.Context, pkg, work string, out io.Writer) (binary, error) {
	dir, err := goCommand(ctx, "list", "-tags=long", "-f={{.Dir}}", pkg)
	if err != nil {
		return binary{}, err
	}
	b := binary{path: filepath.Join(work, "tests"), dir: strings.TrimSpace(dir)}
	compile := func(flags ...string) error {
		_, err := goCommand(ctx, slices.Concat([]string{"test", "-c", "-o", b.path}, buildFlags, flags, []string{pkg})...)
		return err
	}
	overlay, err := fittingOverlay(ctx, work)
	if errors.Is(err, errMisfit) {
		fmt.Fprintf(out, "Goroutines run in Go's own order, so a failing seed may pass the next time: %v\n", err)
		return b, compile()
	} else if err != nil {
		return b, err
	}
	b.fixed = true
	return b, compile("-overlay=" + overlay)
}

// fittingOverlay writes an overlay with which the standard library compiles.
func fittingOverlay(ctx context.Context, work string) (string, error) {
	var env struct{ GOROOT, GOOS, GOARCH string }
	text, err := goCommand(ctx, "env", "-json", "GOROOT", "GOOS", "GOARCH")
	if err == nil {
		err = json.Unmarshal([]byte(text), &env)
	}
	if err != nil {
		return "", err
	}
	if env.GOOS != "linux" || env.GOARCH != "amd64" && env.GOARCH != "arm64" {
		return "", fmt.Errorf("%w: it needs Linux on amd64 or arm64", errMisfit)
	}
	overlay, err := writeOverlay(env.GOROOT, work)
	if err != nil {
		return "", err
	}
	// Go also refuses an overlay of a toolchain that lies in the module cache.
	_, err = goCommand(ctx, slices.Concat([]string{"build", "-overlay=" + overlay}, buildFlags[1:], []string{"crypto/rand"})...)
	if err != nil && ctx.Err() == nil {
		return "", fmt.Errorf("%w: %w", errMisfit, err)
	}
	return overlay, err
}

func goCommand(ctx context.Context, args ...string) (string, error) {
	var problems strings.Builder
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.Env, cmd.Stderr = append(os.Environ(), "CGO_ENABLED=0"), &problems
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", args[0], err, strings.TrimSpace(problems.String()))
	}
	return string(out), nil
}
