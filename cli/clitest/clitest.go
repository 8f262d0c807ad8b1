// Package clitest is not for users. It lets tests run imctl commands with their own streams,
// environment, context file and fake admin API.
package clitest

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"imroute/cli/kit"
	"imroute/node/admin"
	"imroute/testdata/kit/wait"
)

// Patience limits a test that hangs. No test may depend on its length.
const Patience = 3 * time.Minute

// API is a fake admin API with fixed answers for "METHOD /path". All other requests get status
// 404.
type API struct {
	*httptest.Server

	mu      sync.Mutex
	answers map[string]answer
	asked   []string
	tokens  []string
}

type answer struct {
	status int
	body   any
}

// NewAPI starts an API that stops at the end of the test.
func NewAPI(t *testing.T, answers map[string]any) *API {
	f := &API{answers: map[string]answer{}}
	for k, v := range answers {
		f.Set(k, http.StatusOK, v)
	}
	f.Server = httptest.NewServer(f)
	t.Cleanup(f.Close)
	return f
}

// Set changes an answer.
func (f *API) Set(key string, status int, body any) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.answers[key] = answer{status, body}
}

// Refuse changes the answer of key to an API error.
func (f *API) Refuse(key string, status int, reason admin.Status, message, hint string) {
	f.Set(key, status, map[string]any{"error": map[string]any{"code": 0, "reason": reason, "message": message, "hint": hint}})
}

func (f *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	f.mu.Lock()
	f.asked = append(f.asked, strings.TrimSpace(r.Method+" "+r.URL.RequestURI()+" "+string(body)))
	f.tokens = append(f.tokens, r.Header.Get("Authorization"))
	a, ok := f.answers[r.Method+" "+r.URL.Path]
	f.mu.Unlock()
	if !ok {
		http.Error(w, "no such path", http.StatusNotFound)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(a.status)
	_ = json.NewEncoder(w).Encode(a.body)
}

// Addr returns the API's address as HOST:PORT.
func (f *API) Addr() string { return strings.TrimPrefix(f.URL, "http://") }

// Requests returns the requests so far as "METHOD /path?query body".
func (f *API) Requests() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]string(nil), f.asked...)
}

// Tokens returns the Authorization headers of these requests.
func (f *API) Tokens() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return append([]string(nil), f.tokens...)
}

// World is the environment of an imctl run. Commands returns the available commands.
type World struct {
	Commands func(*kit.App) []*cobra.Command
	Dir      string // folder of the user's configuration
	Env      map[string]string
	In       string
	InTTY    bool
	Signals  chan os.Signal
	Exe      string
}

// NewWorld returns a World with an empty context file and no environment variables.
func NewWorld(t *testing.T, commands func(*kit.App) []*cobra.Command) *World {
	return &World{Commands: commands, Dir: t.TempDir(), Env: map[string]string{}, Signals: make(chan os.Signal, 2)}
}

// ContextPath returns the path of the context file.
func (w *World) ContextPath() string { return filepath.Join(w.Dir, "imroute", "context.json") }

// App returns one run of imctl in this environment, with global flags such as "--output=json".
func (w *World) App(out, errs io.Writer, flags ...string) *kit.App {
	a := kit.NewApp(kit.IOStreams{
		In: strings.NewReader(w.In), Out: out, Err: errs, InTTY: w.InTTY, Signals: w.Signals, UserConfigDir: w.Dir, Executable: w.Exe,
		LookupEnv: func(k string) (string, bool) { v, ok := w.Env[k]; return v, ok },
	})
	if err := kit.NewRoot(a).ParseFlags(flags); err != nil {
		panic(err)
	}
	return a
}

// Execute runs a command line in a, which must be new.
func (w *World) Execute(a *kit.App, args ...string) int {
	root := kit.NewRoot(a)
	root.AddCommand(w.Commands(a)...)
	return kit.Execute(root, args, a)
}

// Run runs a command line and returns the exit code and both outputs.
func (w *World) Run(args ...string) (code int, stdout, stderr string) {
	var out, errs Buffer
	code = w.Execute(w.App(&out, &errs), args...)
	return code, out.String(), errs.String()
}

// SaveContext writes a cluster into the context file and makes it the current one.
func (w *World) SaveContext(t *testing.T, c kit.ClusterContext) {
	t.Helper()
	if err := w.App(io.Discard, io.Discard).UpdateContext(func(f *kit.ContextFile) error { f.Merge(c); return nil }); err != nil {
		t.Fatal(err)
	}
}

// Current returns the current cluster of the context file; ok is false if there is none.
func (w *World) Current(t *testing.T) (c kit.ClusterContext, ok bool) {
	t.Helper()
	f, err := kit.ReadContextFile(w.ContextPath())
	if err != nil {
		t.Fatal(err)
	}
	if i := f.Find(f.Current); i >= 0 && f.Current != "" {
		return f.Contexts[i], true
	}
	return c, false
}

// Buffer is a buffer for concurrent readers and writers.
type Buffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (s *Buffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.Write(p)
}

func (s *Buffer) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String()
}

// WaitUntil fails the test if ok stays false.
func WaitUntil(t *testing.T, what string, ok func() bool) {
	t.Helper()
	wait.Until(t, what, ok)
}
