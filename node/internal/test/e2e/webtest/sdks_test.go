package webtest_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/tier"
)

// startAlone starts one node that keeps its lease on a busy machine. Its elections are short, because
// the first stored message waits for one.
func startAlone(t *testing.T, args ...string) *faults.Cluster {
	timings := faults.PatientTimings()
	timings.Heartbeat, timings.Election = 200*time.Millisecond, 200*time.Millisecond
	return faults.Start(t, faults.Options{Nodes: 1, Timings: timings, Args: args})
}

func needsNode(t *testing.T) {
	t.Helper()
	tier.Long(t, "needs Node.js and a cluster")
	findNode(t)
}

func findNode(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("node"); err != nil {
		t.Skip("Node.js is not installed")
	}
}

// script is a program of testdata that runs in Node.js, with the SDK as the package "imroute".
// Values travel as lines of JSON in both directions.
type script struct {
	in  *json.Encoder
	out *json.Decoder
}

func startScript(t *testing.T, name string, args ...string) script {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name)
	until, err2 := os.ReadFile("testdata/until.mjs")
	must(t, err, err2)
	return startProgram(t, map[string]string{name: string(text), "until.mjs": string(until)}, name, args...)
}

// startProgram runs one of some files, which are given as their texts by name.
func startProgram(t *testing.T, files map[string]string, name string, args ...string) script {
	t.Helper()
	dir := t.TempDir()
	sdk := filepath.Join(dir, "node_modules", "imroute")
	if err := os.MkdirAll(sdk, 0o755); err != nil {
		t.Fatal(err)
	}
	module, err := os.ReadFile(sdkFolder + "imroute.js")
	must(t, err, os.WriteFile(filepath.Join(sdk, "index.js"), module, 0o600))
	for name, text := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	if err := os.WriteFile(filepath.Join(sdk, "package.json"), []byte(`{"type":"module","main":"index.js"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	return startScriptAt(t, filepath.Join(dir, name), args...)
}

// startScriptAt runs a script where it is, with the packages that are installed there.
func startScriptAt(t *testing.T, path string, args ...string) script {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	cmd := exec.CommandContext(ctx, "node", append([]string{"--no-warnings", path}, args...)...)
	cmd.Stderr = t.Output()
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // it was killed
	})
	return script{json.NewEncoder(in), json.NewDecoder(out)}
}

// ask sends v unless it is nil, and returns the script's next text.
func (s script) ask(v any) (answer string) {
	var err error
	if v != nil {
		err = s.in.Encode(v)
	}
	if err = errors.Join(err, s.out.Decode(&answer)); err != nil {
		return "the script has ended: " + err.Error()
	}
	return answer
}

// sdkFolder has the sources of the SDK.
const sdkFolder = "../../../../web/"
