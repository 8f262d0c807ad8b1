//go:build linux && (ci || long)

package darttest

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/coder/websocket"

	"imroute/node/internal/test/kit/scenario"
	"imroute/testdata/kit/wait"
)

// bridgeCommand is the argument that makes the test's binary the driver of the scenarios.
const bridgeCommand = "bridge-to-browser"

func TestScenariosInChromium(t *testing.T) {
	browser := os.Getenv("IMROUTE_BROWSER")
	if browser == "" {
		browser = "chromium"
	}
	needs(t, browser)
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	profile, err := os.MkdirTemp("", "imroute-browser-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { // the browser's child processes may still write for a moment
		_ = wait.Within(wait.Patience, func() error { return os.RemoveAll(profile) })
	})
	scenario.Test(t, self, bridgeCommand, browser, profile, compile(t, "js", "test/driver_web.dart"))
}

// runBridge opens the compiled driver in a browser, and connects it with standard input and output.
func runBridge(browser, profile, script string) {
	const maxLine = 16 << 20
	pages := make(chan *websocket.Conn, 1)
	routes := http.NewServeMux()
	routes.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `<!DOCTYPE html><meta charset="utf-8"><script src="driver.js"></script>`)
	})
	routes.HandleFunc("/driver.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, script) })
	routes.HandleFunc("/lines", func(w http.ResponseWriter, r *http.Request) {
		page, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{"imroute.v1.json"}})
		if err != nil {
			log.Fatal(err)
		}
		page.SetReadLimit(maxLine)
		pages <- page
		for {
			_, line, err := page.Read(context.Background())
			if err != nil {
				return
			}
			fmt.Printf("%s\n", line)
		}
	})
	server := httptest.NewServer(routes)
	defer server.Close()

	path, err := exec.LookPath(browser)
	if err != nil {
		log.Fatal(err)
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.DisableGPU, chromedp.UserDataDir(profile),
		chromedp.WSURLReadTimeout(wait.Patience))
	if os.Getuid() == 0 { // the sandbox does not run as root
		options = append(options, chromedp.NoSandbox)
	}
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	defer stop()
	tab, closeTab := chromedp.NewContext(allocator)
	defer closeTab()
	if err := chromedp.Do(tab, chromedp.Navigate(server.URL)); err != nil {
		log.Fatal("the browser does not start: ", err)
	}
	page := <-pages // the runner limits this wait
	commands := bufio.NewScanner(os.Stdin)
	commands.Buffer(nil, maxLine)
	for commands.Scan() {
		if err := page.Write(tab, websocket.MessageText, commands.Bytes()); err != nil {
			log.Fatal(err)
		}
	}
}
