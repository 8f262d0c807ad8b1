package webtest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/node/internal/test/faults"
	"imroute/testdata/kit/testpython"
	"imroute/testdata/kit/wait"
)

// guideCode returns the files of the bot in docs/start/ai-assistant.md.
func guideCode(t *testing.T) (bot, echo, model string) {
	t.Helper()
	read := func(name string) string {
		code, err := os.ReadFile("../../../../../docs/examples/bot/" + name)
		must(t, err)
		return string(code)
	}
	return read("bot.mjs"), read("echo.mjs"), read("model.mjs")
}

// Pieces that end an answer of a mockModel.
const (
	modelDone  = "\x00done"
	modelFails = "\x00fail"
)

// mockModel serves the chat completions API. It says only what the test gives it.
type mockModel struct {
	prompts chan string // of each request, as "role: content|…"
	pieces  chan string
}

// startModel also names the model to the programs that the test starts later.
func startModel(t *testing.T) *mockModel {
	m := &mockModel{prompts: make(chan string, 100), pieces: make(chan string, 1000)}
	mux := http.NewServeMux()
	mux.Handle("POST /v1/chat/completions", m)
	srv := httptest.NewServer(mux)
	t.Cleanup(srv.Close)
	t.Setenv("MODEL_URL", srv.URL+"/v1")
	t.Setenv("MODEL_KEY", "test")
	return m
}

func (m *mockModel) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Stream   bool
		Messages []struct{ Role, Content string }
	}
	body, _ := io.ReadAll(r.Body) // a part is no JSON
	if json.Unmarshal(body, &request) != nil || !request.Stream {
		http.Error(w, "want a request for a stream", http.StatusBadRequest)
		return
	}
	var prompt []string
	for _, message := range request.Messages {
		prompt = append(prompt, message.Role+": "+message.Content)
	}
	m.prompts <- strings.Join(prompt, "|")
	w.Header().Set("Content-Type", "text/event-stream")
	for {
		select {
		case piece := <-m.pieces:
			if piece == modelDone {
				fmt.Fprint(w, "data: "+testpython.Finished+"\n\ndata: [DONE]\n\n")
			}
			if piece == modelDone || piece == modelFails {
				return
			}
			content, _ := json.Marshal(piece) // every string has a form in JSON
			event := fmt.Sprintf("data: {\"choices\":[{\"delta\":{\"content\":%s}}]}\n\n", content)
			// The pace lets a reload or a kill fall between pieces, and even inside one.
			for _, part := range []string{event[:len(event)-10], event[len(event)-10:]} {
				fmt.Fprint(w, part)
				w.(http.Flusher).Flush()
				time.Sleep(5 * time.Millisecond)
			}
		case <-r.Context().Done():
			return
		}
	}
}

func (m *mockModel) say(pieces ...string) {
	for _, piece := range pieces {
		m.pieces <- piece
	}
}

func (m *mockModel) wasAsked(t *testing.T, want string) {
	t.Helper()
	wait.Until(t, "a request to the model", func() bool { return len(m.prompts) > 0 })
	if got := <-m.prompts; got != want {
		t.Fatalf("the model was asked %q, want %q", got, want)
	}
}

// holds waits until the stored messages of the open conversation have exactly these texts.
func (p *tab) holds(texts ...string) {
	p.t.Helper()
	p.gives(`[...document.querySelectorAll("#log [data-seq] .bubble")].map((b) => b.textContent).join("|")`, strings.Join(texts, "|"))
}

// gives waits until an expression has a value.
func (p *tab) gives(js, want string) {
	p.t.Helper()
	wait.For(p.t, p.name+": "+js, func() error {
		got, err := p.tryEval("String(" + js + ")")
		if err == nil && got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
}

// startStore stores a first message, which founds the store. It returns the writer once the store can
// lose it.
func startStore(t *testing.T, c *faults.Cluster) *faults.Node {
	t.Helper()
	first := admin.SendRequest{From: "cat", To: "dan", Payload: new("first"), Keep: true, TimeoutMS: 60_000}
	must(t, failure(c.Nodes[0].Admin().Send(t.Context(), first)))
	for _, n := range c.Nodes {
		wait.For(t, n.Name+" has a copy of the store", func() error {
			answer, err := http.Get("http://" + n.AdminAddr + "/metrics")
			if err != nil {
				return err
			}
			defer answer.Body.Close()
			metrics, err := io.ReadAll(answer.Body)
			if err == nil && !strings.Contains(string(metrics), "\nimroute_history_votes 1\n") {
				return errors.New("its copy has no vote")
			}
			return err
		})
	}
	return c.Writer(t)
}

// TestBrowserAssistant runs the bot of the guide, and talks to it on the chat page. In the middle of an
// answer the page is loaded again. Then the node dies that has the page, the bot and the store's writer.
func TestBrowserAssistant(t *testing.T) {
	needsNode(t)
	browser := startBrowser(t)
	c := faults.Start(t, faults.Options{Timings: faults.DefaultTimings()})
	doomed := startStore(t, c)
	others := c.Others(doomed)
	model := startModel(t)
	open := func(name string, at *faults.Node) *tab {
		p := openTab(t, browser, name, "http://"+at.ClientWS+"/#name=ann&with=assistant")
		p.comeIn("assistant")
		return p
	}

	// The question waits for the bot.
	const question = "Tell me a story."
	ann := open("ann", doomed)
	ann.say(question)
	ann.holds(question)
	bot, _, api := guideCode(t)
	files := map[string]string{"bot.mjs": bot, "model.mjs": api}
	startProgram(t, files, "bot.mjs", doomed.ClientWS, others[0].ClientWS, others[1].ClientWS)
	model.wasAsked(t, "user: "+question)

	var words []string // more than 4,000 characters, of one to four bytes
	for i := range 200 {
		words = append(words, fmt.Sprintf("%d. Grüße, 世界 🌍 <b>&amp;</b> ", i))
	}
	upTo := func(n int) string { return strings.Join(words[:n], "") }
	model.say(words[:20]...)
	ann.holds(question, upTo(20))
	ann.sees(`[aria-busy="true"] .mark`, "writing…")
	ann.screenshot("-assistant")

	model.say(words[20:80]...)
	ann.do(chromedp.Reload())
	ann.holds(question, upTo(80))

	// From now on the text may only grow, and take away neither the focus nor a selection.
	ann.eval(`(() => {
		const bubble = document.querySelector('[data-seq="2"] .bubble');
		let shown = bubble.textContent;
		window.setbacks = 0;
		new MutationObserver(() => {
			if (!bubble.isConnected || !bubble.textContent.startsWith(shown)) setbacks++;
			shown = bubble.textContent;
		}).observe(document.querySelector("#log"), { subtree: true, childList: true, characterData: true });
		document.querySelector("#conversations .open").focus();
		getSelection().setBaseAndExtent(bubble.firstChild, 3, bubble.firstChild, 8);
		return "";
	})()`)
	ann.sees("#status", "connected to "+doomed.Name)
	ann.sees("#people", "assistant\n"+doomed.Name)
	model.say(words[80:160]...)
	ann.sees("#log", "85. ")
	doomed.Kill(t)
	ann.holds(question, upTo(160))
	ann.sees("#log", "You moved from "+doomed.Name)

	second := open("ann's second tab", others[0])
	second.holds(question, upTo(160))
	model.say(words[160:]...)
	model.say(modelDone)
	for _, p := range []*tab{ann, second} {
		p.sees(`[data-seq="2"][aria-busy="false"]`, "199. ")
		p.holds(question, upTo(200))
		p.sees(`[data-seq="2"] .mark`, "")
		p.sees("#conversations .unread", "")
	}
	ann.gives(`[setbacks, document.activeElement.dataset.key, getSelection()].join()`, "0,client assistant,Grüße")
	second.gives(`((log) => log.scrollHeight - log.scrollTop - log.clientHeight < 2)(document.querySelector("#log"))`, "true")

	// The model was asked only once. Its next answer breaks off.
	second.say("Go on.")
	model.wasAsked(t, "user: "+question+"|assistant: "+upTo(200)+"|user: Go on.")
	model.say("And then", modelFails)
	second.sees(`[data-seq="4"][aria-busy="false"]`, "And then")
	second.do(chromedp.Reload())
	second.holds(question, upTo(200), "Go on.", "And then")
	second.sees(`[data-seq="4"] .mark`, "incomplete")
	second.sees(`[data-seq="4"] .failure`, "Failed: the message was interrupted.")

	// A worker gives the reason. On a phone, no number of conversations pushes a field out of view.
	backend := others[0].Admin()
	why := admin.JSON(`{"failure":{"reason":"error","message":"The model is busy."}}`)
	must(t, backend.SetData(t.Context(), admin.ConversationRef{User: "assistant", Kind: wire.ToUser, With: "ann"}, 4, admin.DataRequest{Data: why}))
	for _, from := range []string{"bartholomew", "cassandra", "dominique"} {
		hello := admin.SendRequest{From: from, To: "ann", Payload: new("Hello"), Keep: true, TimeoutMS: 60_000}
		must(t, failure(backend.Send(t.Context(), hello)))
	}
	second.sees(`[data-seq="4"] .failure`, "Failed: The model is busy.")
	second.sees("#conversations", "dominique")
	second.fitsPhone("-failed-phone", "#back", "#text", "#say button", `[data-seq="4"] .failure`)
}

// fitsPhone gives the tab the size of a small phone, and checks that some elements are on its screen.
func (p *tab) fitsPhone(screenshot string, selectors ...string) {
	p.t.Helper()
	p.do(chromedp.EmulateViewport(360, 640, chromedp.EmulateScale(2), chromedp.EmulateMobile))
	p.gives(`[innerWidth, document.documentElement.scrollWidth, document.documentElement.scrollHeight]`, "360,360,640")
	p.eval(`document.querySelector("#log")?.scrollTo(0, 1e9), ""`)
	p.screenshot(screenshot)
	const inView = `((b) => b.width > 30 && b.left >= 0 && b.top >= 0 && b.right <= 360 && b.bottom <= 640)`
	for _, selector := range selectors {
		p.gives(fmt.Sprintf(`%s(document.querySelector(%q).getBoundingClientRect())`, inView, selector), "true")
	}
}
