//go:build unix

package webtest_test

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"imroute/testdata/kit/testpython"
)

func (c modelCall) think(text string) {
	c.events <- strings.Replace(testpython.Token(text), `"content"`, `"reasoning_content"`, 1)
}

// finish sends a complete event, because the openai package's stream helper skips any other.
func (c modelCall) finish(delta, reason string) {
	c.endWith(fmt.Sprintf(`{"id":"c","object":"chat.completion.chunk","created":1,"model":"m",`+
		`"choices":[{"index":0,"delta":%s,"finish_reason":%q}]}`, delta, reason))
}

func (c modelCall) readFile(url string) {
	function := fmt.Sprintf(`{"name":"read_file","arguments":%q}`, fmt.Sprintf(`{"url":%q}`, url))
	c.finish(`{"tool_calls":[{"index":0,"id":"c1","type":"function","function":`+function+`}]}`, "tool_calls")
}

// TestBrowserParts runs the guide's app with the worker of streams.md, and each version of the AI SDK.
func TestBrowserParts(t *testing.T) {
	testpython.Interpreter(t)
	browser, dir := startBrowser(t), t.TempDir()
	for _, sdk := range aiSDKs {
		must(t, os.CopyFS(dir+"/static/"+sdk.name, os.DirFS(buildAssistantApp(t, sdk)+"/static")))
	}
	n := startAlone(t).Nodes[0]
	s := workerStory{calls: make(chan modelCall, 100), workers: map[string]*exec.Cmd{}}
	model := s.startModel(t)
	// The page must also show the parts of a successor, which a worker has only with repeat=True.
	const repeatingAgent = "import imroute; W = imroute.Worker; imroute.Worker = lambda *args: W(*args, repeat=True); import agent"
	for _, name := range []string{"w1", "w2", "w3"} { // one is killed for each version
		env := testpython.WorkerEnv(name, model, []string{n.AdminAddr})
		s.workers[name] = testpython.Example(t, "../../../../..", env, "-c", repeatingAgent)
		s.workers[name].Dir = dir
		must(t, s.workers[name].Start())
	}
	url := startAssistantBackend(t, dir, []string{n.AdminAddr}, []string{n.ClientWS})
	for _, sdk := range aiSDKs {
		t.Run(sdk.name, func(t *testing.T) {
			s.tab = openTab(t, browser, "ann", url+"/"+sdk.name+"/")
			s.summarizeFile(sdk.name)
		})
	}
}

func (s workerStory) attach(name, text string) {
	s.t.Helper()
	s.eval(fmt.Sprintf(`(() => {
		const input = document.querySelector("[type=file]"), chosen = new DataTransfer();
		chosen.items.add(new File([%q], %q));
		input.files = chosen.files;
		return String(input.dispatchEvent(new Event("change", { bubbles: true })));
	})()`, text, name))
	s.sees("label", name)
}

// choose opens a conversation without loading the page again.
func (s workerStory) choose(title string) {
	s.t.Helper()
	s.gives(fmt.Sprintf(`((select) => {
		const option = [...select.options].find((o) => o.text === %q);
		return !!option && (option.selected = true) && select.dispatchEvent(new Event("change", { bubbles: true }));
	})(document.querySelector("select"))`, title), "true")
}

// summarizeFile has reasoning and a tool's result that each exceed the data of a message.
func (s workerStory) summarizeFile(version string) {
	question := "What is due for " + version + "?"
	asked := "ann: notes.txt / " + question
	notes, thoughts := strings.Repeat("Pay the rent. Grüße! ", 300), strings.Repeat("The user wants dates 🌍. ", 250)
	s.newChat()
	s.attach("notes.txt", notes)
	s.say(question)
	s.sees("article a", "notes.txt") // the empty answer may have appeared already
	url := s.eval(`document.querySelector("article a").href`)
	prompt := fmt.Sprintf("%s\n[File: notes.txt, %s]", question, url)
	withResult := prompt + "|assistant: |tool: " + notes
	tool := fmt.Sprintf(` / Tool: read_file{"url":%q}%s / The attached file`, url, strconv.Quote(notes))

	call := s.nextCall(prompt)
	call.think("Hm. ")
	s.showsChat(true, asked, "assistant: ReasoningHm. ")
	s.do(chromedp.Reload())
	call.think(thoughts)
	s.showsChat(true, asked, "assistant: ReasoningHm. "+thoughts)

	// The answer goes on while ann is in another conversation.
	s.newChat()
	call.readFile(url)
	call = s.nextCall(withResult)
	call.say("Nothing")
	s.choose(question)
	s.showsChat(true, asked, "assistant: ReasoningHm. "+thoughts+tool+" / Nothing")

	// The successor's parts replace those of the killed worker.
	s.signal(call, syscall.SIGKILL)
	call = s.nextCall(prompt)
	call.think("Read it.")
	s.showsChat(true, asked, "assistant: ReasoningRead it.")
	call.readFile(url)
	call = s.nextCall(withResult)
	call.say("The rent is due.")
	call.finish("{}", "stop")
	answer := "assistant: ReasoningRead it." + tool + " / The rent is due."
	s.showsChat(false, asked, answer)
	s.do(chromedp.Reload())
	s.showsChat(false, asked, answer)

	s.say("When?")
	call = s.nextCall(withResult + "|assistant: The rent is due.\n[Source: The attached file, " + url + "]|user: When?")
	call.say("On the")
	call.endWith(testpython.Failed)
	s.showsChat(false, asked, answer, "ann: When?", "assistant: On the / The assistant ran into an error.")
	s.fitsPhone("-guide-"+version, "select", "header button", "label", "nav > :last-child", "#text", "form > button:enabled", "[role=alert]")
}
