// Command browserdriver runs a driver of the scenarios in headless Chromium, or in the browser that
// IMROUTE_BROWSER names. It serves a folder, opens a module of it in a page, and connects the
// page's WebSocket to /lines with standard input and output.
//
//	browserdriver FOLDER MODULE
package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/coder/websocket"

	"imroute/testdata/kit/driver"
	"imroute/testdata/kit/wait"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: browserdriver FOLDER MODULE")
	}
	if err := run(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func run(folder, module string) error {
	pages := make(chan *websocket.Conn, 1)
	server := httptest.NewServer(routes(folder, module, pages))
	defer server.Close()

	profile, err := os.MkdirTemp("", "imroute-browser-")
	if err != nil {
		return err
	}
	defer func() { // the browser's child processes may still write for a moment
		_ = wait.Within(wait.Patience, func() error { return os.RemoveAll(profile) })
	}()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(cmp.Or(os.Getenv("IMROUTE_BROWSER"), "chromium")),
		chromedp.DisableGPU, chromedp.UserDataDir(profile), chromedp.WSURLReadTimeout(wait.Patience))
	if os.Getuid() == 0 { // the sandbox does not run as root
		options = append(options, chromedp.NoSandbox)
	}
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	defer stop()
	tab, closeTab := chromedp.NewContext(allocator)
	defer closeTab()
	// Otherwise the browser would report each frame of each WebSocket, which costs more than the frame.
	untracked := chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := cdp.Call(ctx, target, network.Disable, cdp.Empty{})
		return err
	})
	if err := chromedp.Do(tab, untracked, chromedp.Navigate(server.URL)); err != nil {
		return fmt.Errorf("the browser does not start: %w", err)
	}
	page := <-pages // the runner limits this wait
	commands := bufio.NewScanner(os.Stdin)
	commands.Buffer(nil, driver.MaxLine)
	for commands.Scan() {
		if err := page.Write(tab, websocket.MessageText, commands.Bytes()); err != nil {
			return err
		}
	}
	return commands.Err()
}

func routes(folder, module string, pages chan<- *websocket.Conn) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", http.FileServer(http.Dir(folder)))
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!DOCTYPE html><meta charset="utf-8"><script type="module" src="%s"></script>`, module)
	})
	mux.HandleFunc("/lines", func(w http.ResponseWriter, r *http.Request) {
		// The driver for Dart opens this connection as its SDK opens those to a node.
		page, err := websocket.Accept(w, r, &websocket.AcceptOptions{Subprotocols: []string{"imroute.v1.json"}})
		if err != nil {
			log.Print(err)
			return
		}
		page.SetReadLimit(driver.MaxLine)
		pages <- page
		for {
			_, line, err := page.Read(context.Background())
			if err != nil {
				return
			}
			fmt.Printf("%s\n", line)
		}
	})
	return mux
}
