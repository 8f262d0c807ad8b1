package testpython

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Example returns a command that runs Python with the package and the assistant example on its path.
// root is the root of the module. The process is killed at the end of the test.
func Example(t testing.TB, root string, env []string, args ...string) *exec.Cmd {
	t.Helper()
	root, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	path := root + "/node/admin/python" + string(os.PathListSeparator) + root + "/docs/examples/assistant"
	cmd := exec.CommandContext(t.Context(), Interpreter(t), append([]string{"-B"}, args...)...)
	cmd.Env = append([]string{"PYTHONPATH=" + path, "PATH=" + os.Getenv("PATH")}, env...)
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed, or the test has waited for it
	return cmd
}

// Completion is a request to the stand-in for a model.
type Completion struct {
	Worker string          // the name that StartWorker was given
	Prompt string          // as "role: content|…"
	HungUp <-chan struct{} // closed when the worker has closed the connection
	w      http.ResponseWriter
}

// Events of the chat completions API.
const (
	Finished = `{"choices":[{"index":0,"delta":{},"finish_reason":"stop"}]}`
	Failed   = `{"error":{"message":"the engine has died","code":500}}`
)

// Token returns the event for a piece of text.
func Token(text string) string {
	content, _ := json.Marshal(text) // every string has a form in JSON
	return fmt.Sprintf(`{"id":"c","object":"chat.completion.chunk","created":1,"model":"m",`+
		`"choices":[{"index":0,"delta":{"content":%s},"finish_reason":null}]}`, content)
}

// Send sends an event at once.
func (c *Completion) Send(event string) {
	fmt.Fprintf(c.w, "data: %s\n\n", event)
	c.w.(http.Flusher).Flush()
}

// StartModel serves the chat completions API on loopback, and returns its URL.
func StartModel(t testing.TB, answer func(*Completion)) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var request struct {
			Messages []struct{ Role, Content string }
		}
		body, _ := io.ReadAll(r.Body) // a part is no JSON
		if err := json.Unmarshal(body, &request); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		var prompt []string
		for _, m := range request.Messages {
			prompt = append(prompt, m.Role+": "+m.Content)
		}
		w.Header().Set("Content-Type", "text/event-stream")
		c := &Completion{
			Worker: strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "),
			Prompt: strings.Join(prompt, "|"),
			HungUp: r.Context().Done(),
			w:      w,
		}
		answer(c)
		c.Send("[DONE]")
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// WorkerEnv returns the environment of the guide's worker.
func WorkerEnv(name, model string, nodes []string) []string {
	return []string{"IMROUTE_NODES=" + strings.Join(nodes, ","), "OPENAI_BASE_URL=" + model, "OPENAI_API_KEY=" + name, "MODEL=m"}
}

// StartWorker runs the worker of docs/start/ai-assistant.md.
func StartWorker(t testing.TB, root, name, model string, nodes ...string) *exec.Cmd {
	t.Helper()
	cmd := Example(t, root, WorkerEnv(name, model, nodes), "-m", "worker")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return cmd
}
