//go:build unix

package webtest_test

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"imroute/node/admin"
	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/testpython"
	"imroute/testdata/kit/wait"
)

const assistantExample = "../../../../../docs/examples/assistant/"

func TestGuideHasTheAssistantExample(t *testing.T) {
	var example strings.Builder
	for _, name := range []string{"worker.py", "backend.py", "app.jsx", "agent.py"} {
		code, err := os.ReadFile(assistantExample + name)
		must(t, err)
		example.Write(code)
	}
	guide, err := os.ReadFile("../../../../../docs/start/ai-assistant.md")
	must(t, err)
	blocks := regexp.MustCompile("(?s)```(?:python|jsx)\n(.*?)```").FindAllStringSubmatch(string(guide), -1)
	if len(blocks) == 0 {
		t.Error("the guide shows nothing of the example")
	}
	for _, shown := range blocks {
		if !strings.Contains(example.String(), shown[1]) {
			t.Errorf("the guide shows code that the example lacks:\n%s", shown[1])
		}
	}
}

// buildAssistantApp returns a folder that has the guide's page in static.
func buildAssistantApp(t *testing.T, sdk aiSDK) string {
	const esbuild = "../../../../../testdata/tools/jslint/node_modules/.bin/esbuild"
	const sdkDir = "../../../../web/"
	packages := sdk.packages(t)
	if failure(os.Stat(esbuild)) != nil {
		t.Skip(`esbuild is not installed: run "make tools"`)
	}
	dir := t.TempDir()
	must(t, os.CopyFS(dir+"/static", os.DirFS(assistantExample+"static")))
	build := exec.CommandContext(t.Context(), esbuild, assistantExample+"app.jsx",
		"--bundle", "--format=esm", "--jsx=automatic", "--outdir="+dir+"/static",
		"--alias:imroute="+sdkDir+"imroute.js", "--alias:imroute/ai/react="+sdkDir+"ai/react.js")
	build.Env = append(os.Environ(), "NODE_PATH="+packages)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

// startAssistantBackend returns the URL of the guide's back end.
func startAssistantBackend(t *testing.T, dir string, admins, sockets []string) string {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer listener.Close()
	socket, err := listener.File()
	must(t, err)
	defer socket.Close()
	env := []string{"IMROUTE_NODES=" + strings.Join(admins, ","), "IMROUTE_SOCKETS=" + strings.Join(sockets, ",")}
	backend := testpython.Example(t, "../../../../..", env, "-m", "uvicorn", "backend:app", "--fd", "3", "--log-level", "warning")
	backend.Dir, backend.ExtraFiles = dir, []*os.File{socket}
	must(t, backend.Start())
	return "http://" + listener.Addr().String()
}

// modelCall is a request to the model, which says only what the test gives it.
type modelCall struct {
	*testpython.Completion
	events chan string
}

func (c modelCall) serve() {
	for {
		select {
		case event, open := <-c.events:
			if !open {
				return
			}
			c.Send(event)
		case <-c.HungUp:
			return
		}
	}
}

func (c modelCall) say(text string) { c.events <- testpython.Token(text) }

func (c modelCall) endWith(event string) {
	c.events <- event
	close(c.events)
}

func (c modelCall) hasHungUp() bool {
	select {
	case <-c.HungUp:
		return true
	default:
		return false
	}
}

// workerStory is the app of the guide with three workers, as ann sees it.
type workerStory struct {
	*tab
	calls   chan modelCall
	workers map[string]*exec.Cmd
}

func (p *tab) clickButton(label string) {
	p.t.Helper()
	button := fmt.Sprintf(`[...document.querySelectorAll("button:enabled")].find((b) => b.textContent === %q)`, label)
	p.gives(`((button) => (button?.click(), !!button))(`+button+`)`, "true")
}

// showsChat waits until the chat has exactly these messages. Each is its author and the texts of its elements.
func (p *tab) showsChat(busy bool, lines ...string) {
	p.t.Helper()
	const line = `({children: [author, ...parts]}) => author.textContent + ": " + parts.map((e) => e.textContent).join(" / ")`
	js := fmt.Sprintf(`[...document.querySelectorAll("[aria-busy=%t] article")].map(%s).join("|")`, busy, line)
	p.gives(js, strings.Join(lines, "|"))
}

// nextCall also fails for a surplus call to the model, because that has an earlier prompt.
func (s workerStory) nextCall(prompt string) modelCall {
	s.t.Helper()
	began := time.Now()
	wait.Until(s.t, "a request to the model", func() bool { return len(s.calls) > 0 })
	call := <-s.calls
	s.t.Logf("%s asked %q after %v", call.Worker, prompt, time.Since(began).Round(time.Millisecond))
	if want := "system: Be brief.|user: " + prompt; call.Prompt != want {
		s.t.Fatalf("the model was asked %q, want %q", call.Prompt, want)
	}
	return call
}

// startModel returns the URL of a model whose requests nextCall returns.
func (s workerStory) startModel(t *testing.T) string {
	return testpython.StartModel(t, func(request *testpython.Completion) {
		call := modelCall{Completion: request, events: make(chan string, 100)}
		s.calls <- call
		call.serve()
	})
}

func (s workerStory) newChat() {
	s.t.Helper()
	s.eval(`document.querySelector("form")?.classList.add("former") ?? ""`)
	s.clickButton("New chat")
	s.sees("form:not(.former)", "Send")
}

// begin asks in a new conversation, and waits for the beginning of the answer.
func (s workerStory) begin(question, beginning string) modelCall {
	s.t.Helper()
	s.newChat()
	s.say(question)
	call := s.nextCall(question)
	call.say(beginning)
	s.showsChat(true, "ann: "+question, "assistant: "+beginning)
	return call
}

func (s workerStory) signal(call modelCall, signal syscall.Signal) {
	must(s.t, s.workers[call.Worker].Process.Signal(signal))
}

// TestBrowserWorkers runs the guide's app with the real AI SDK, FastAPI and openai package.
func TestBrowserWorkers(t *testing.T) {
	testpython.Interpreter(t)
	app, browser := buildAssistantApp(t, ai7), startBrowser(t)
	c := faults.Start(t, faults.Options{Timings: faults.DefaultTimings()})
	doomed := startStore(t, c)
	var admins, sockets []string
	for _, n := range append([]*faults.Node{doomed}, c.Others(doomed)...) {
		admins, sockets = append(admins, n.AdminAddr), append(sockets, n.ClientWS)
	}
	s := workerStory{calls: make(chan modelCall, 100), workers: map[string]*exec.Cmd{}}
	model := s.startModel(t)
	for _, name := range []string{"w1", "w2", "w3"} {
		s.workers[name] = testpython.StartWorker(t, "../../../../..", name, model, admins...)
	}
	url := startAssistantBackend(t, app, admins, sockets)
	s.tab = openTab(t, browser, "ann", url)

	s.reloadStopAndRegenerate()
	s.modelFails()
	s.regeneratingIsRefused(doomed.Admin())
	s.handOver(func(query string) *tab { return openTab(t, browser, "ivo", url+query) })
	s.workersFail()
	c.AwaitVoters(t, 3)
	s.deployWhile(func() { doomed.Kill(t) })
	if len(s.calls) > 0 {
		t.Errorf("a surplus call to the model: %q", (<-s.calls).Prompt)
	}
}

func (s workerStory) reloadStopAndRegenerate() {
	call := s.begin("A story?", "Grüße, <b>世界</b>")
	s.do(chromedp.Reload())
	call.say(" 🌍")
	s.showsChat(true, "ann: A story?", "assistant: Grüße, <b>世界</b> 🌍")
	s.clickButton("Stop")
	s.showsChat(false, "ann: A story?", "assistant: Grüße, <b>世界</b> 🌍 / Stopped")
	wait.Until(s.t, "the end of the silent model's request", call.hasHungUp)

	s.clickButton("Regenerate")
	call = s.nextCall("A story?")
	call.say("Once.")
	call.endWith(testpython.Finished)
	s.showsChat(false, "ann: A story?", "assistant: Once.")
	s.do(chromedp.Reload())
	s.showsChat(false, "ann: A story?", "assistant: Once.")
	s.say("More?")
	s.nextCall("A story?|assistant: Once.|user: More?").endWith(testpython.Finished)
}

func (s workerStory) modelFails() {
	s.begin("How many?", "Take 1").endWith(testpython.Failed)
	s.showsChat(false, "ann: How many?", "assistant: Take 1 / The assistant ran into an error.")
	s.clickButton("Regenerate")
	s.nextCall("How many?").endWith(testpython.Token("Take 2")) // no error, but no finish either
	s.showsChat(false, "ann: How many?", "assistant: Take 2 / The model did not finish its answer.")
	s.sees("main > div > [role=alert]", "")
	s.do(chromedp.Reload())
	s.sees("[role=alert]", "The model did not finish its answer.")
}

// regeneratingIsRefused follows a failed answer, which must not hide the new error.
func (s workerStory) regeneratingIsRefused(api *admin.Client) {
	room := s.eval(`new URLSearchParams(location.search).get("room")`)
	wait.For(s.t, "a muted user", func() error { return api.SetMuted(s.t.Context(), "", room, "ann", true) })
	s.clickButton("Regenerate")
	s.sees("main > div > [role=alert]", "forbidden")
	s.sees("article [role=alert]", "The model did not finish its answer.")
}

func (s workerStory) handOver(open func(query string) *tab) {
	s.begin("Refund?", "No.").endWith(testpython.Finished)
	s.clickButton("Ask a person")
	lines := []string{"ann: Refund?", "assistant: No.", "assistant: Ivo takes over.", "ann: Please?", "ivo: Yes."}
	s.showsChat(false, lines[:3]...)
	s.say("Please?")
	ivo := open(strings.Replace(s.eval("location.search"), "user=ann", "user=ivo", 1))
	ivo.showsChat(false, lines[:4]...)
	ivo.say("Yes.")
	s.showsChat(false, lines...)
}

// workersFail kills the first author of an answer, and pauses the second.
func (s workerStory) workersFail() {
	s.signal(s.begin("Both pills?", "Yes, you can"), syscall.SIGKILL)
	paused := s.nextCall("Both pills?")
	paused.say("Perhaps")
	s.showsChat(true, "ann: Both pills?", "assistant: Perhaps")
	s.signal(paused, syscall.SIGSTOP)

	last := s.nextCall("Both pills?")
	last.say("You must")
	s.showsChat(true, "ann: Both pills?", "assistant: You must")
	paused.say(", take them all")
	s.signal(paused, syscall.SIGCONT)
	wait.Until(s.t, "the former author gives up", paused.hasHungUp)
	last.say(" not.")
	last.endWith(testpython.Finished)
	s.showsChat(false, "ann: Both pills?", "assistant: You must not.")
	s.sees("[role=alert]", "")
}

// deployWhile asks a worker to stop in the middle of an answer, which must also outlast a fault.
func (s workerStory) deployWhile(fault func()) {
	call := s.begin("Count.", "1")
	s.signal(call, syscall.SIGTERM)
	call.say(" 2")
	fault()
	call.say(" 3")
	s.showsChat(true, "ann: Count.", "assistant: 1 2 3")
	call.endWith(testpython.Finished)
	s.showsChat(false, "ann: Count.", "assistant: 1 2 3")
	must(s.t, s.workers[call.Worker].Wait())
	s.begin("Still there?", "Yes.").endWith(testpython.Finished)
}
