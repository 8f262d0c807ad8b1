//go:build linux

package examplestest

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	cdpruntime "github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"imroute/testdata/kit/wait"
)

func browserProgram() string { return cmp.Or(os.Getenv("IMROUTE_BROWSER"), "chromium") }

// startBrowser returns the context in which tabs are opened.
func startBrowser(t *testing.T) context.Context {
	t.Helper()
	dir, err := os.MkdirTemp("", "imroute-browser-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		wait.For(t, "the browser's last write", func() error { return os.RemoveAll(dir) })
	})
	opts := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(browserProgram()), chromedp.DisableGPU,
		chromedp.UserDataDir(dir), chromedp.WindowSize(1000, 640), chromedp.WSURLReadTimeout(patience))
	if os.Getuid() == 0 { // the sandbox does not run as root
		opts = append(opts, chromedp.NoSandbox)
	}
	allocator, cancelAllocator := chromedp.NewExecAllocator(context.Background(), opts...)
	t.Cleanup(cancelAllocator)
	browser, cancel := chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	if err := chromedp.Do(browser); err != nil {
		t.Fatalf("the browser does not start: %v", err)
	}
	return browser
}

// tab is one page. An exception that the page does not catch fails the test.
type tab struct {
	t     *testing.T
	ctx   context.Context
	url   string
	close func()
}

func openTab(t *testing.T, browser context.Context, url string) *tab {
	t.Helper()
	p := &tab{t: t, url: url}
	p.ctx, p.close = chromedp.NewContext(browser, chromedp.WithListener(func(event any) {
		if thrown, ok := event.(*cdpruntime.EventExceptionThrown); ok {
			t.Errorf("%s throws %+v", url, thrown.ExceptionDetails.Exception)
		}
	}))
	t.Cleanup(p.close)
	if err := chromedp.Do(p.ctx); err != nil { // the tab lives as long as the context of its first call
		t.Fatal(err)
	}
	// Only one tab of a window is in front. This makes each behave as if it were.
	p.do(chromedp.Func(func(ctx context.Context, target *chromedp.Target) error {
		_, err := cdp.Call(ctx, target, emulation.SetFocusEmulationEnabled, emulation.SetFocusEmulationEnabledParams{Enabled: true})
		return err
	}))
	p.load()
	return p
}

func (p *tab) load() {
	p.t.Helper()
	p.do(chromedp.Navigate(p.url))
	p.node()
}

func (p *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.t.Fatalf("%s: %v", p.url, err)
	}
}

// eval evaluates an expression that gives a string, or a promise of one.
func (p *tab) eval(js string) (string, error) {
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[string](js, chromedp.EvalAwaitPromise))
}

// shows waits until good accepts the texts of the elements, which are joined with "|".
func (p *tab) shows(selector, what string, good func(string) bool) (got string) {
	p.t.Helper()
	wait.For(p.t, fmt.Sprintf("%s in %s of %s", what, selector, p.url), func() (err error) {
		got, err = p.eval(fmt.Sprintf(`[...document.querySelectorAll(%q)].map((e) => e.textContent).join("|")`, selector))
		if err == nil && !good(got) {
			page, _ := p.eval("document.body.innerText") // only for the report
			err = fmt.Errorf("it has %q, and the page %q", got, page)
		}
		return err
	})
	return got
}

// sees waits until the elements have exactly these texts.
func (p *tab) sees(selector string, texts ...string) {
	p.t.Helper()
	want := strings.Join(texts, "|")
	p.shows(selector, fmt.Sprintf("%q", want), func(got string) bool { return got == want })
}

// node waits until the page is connected, and returns the name of its node.
func (p *tab) node() string {
	p.t.Helper()
	const prefix = "connected to "
	status := p.shows("[role=status]", "a node", func(got string) bool { return strings.HasPrefix(got, prefix) })
	return strings.TrimPrefix(status, prefix)
}

func (p *tab) click(selector string) {
	p.t.Helper()
	p.do(chromedp.Click(chromedp.CSS(selector)))
}

// submit replaces the text in a form's field, and presses one of its buttons.
func (p *tab) submit(form, text, button string) {
	p.t.Helper()
	field := form + " input:not([readonly])"
	wait.For(p.t, field, func() error {
		_, err := p.eval(fmt.Sprintf(`document.querySelector(%q).select(), ""`, field))
		return err
	})
	// In 0.23.0, chromedp.SendKeys reads the element's attributes without their lock.
	p.do(chromedp.Focus(chromedp.CSS(field), chromedp.NodeVisible), chromedp.KeyEvent(text))
	p.click(form + " " + button)
}

// setHidden tells the page what a browser tells a tab that is covered, or no longer.
func (p *tab) setHidden(hidden bool) {
	p.t.Helper()
	const js = `Object.defineProperty(document, "hidden", { value: %t, configurable: true });
		document.dispatchEvent(new Event("visibilitychange")); ""`
	if _, err := p.eval(fmt.Sprintf(js, hidden)); err != nil {
		p.t.Fatal(err)
	}
}

var screenshotFile = flag.String("screenshot", "", "write pictures of the pages, with names derived from this `file`.png")

// screenshot writes a picture if the flag -screenshot names a file. suffix goes before its .png.
func (p *tab) screenshot(suffix string, width, height int64) {
	p.t.Helper()
	file := *screenshotFile
	if file == "" {
		return
	}
	p.do(chromedp.EmulateViewport(width, height))
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	png, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
	if err != nil {
		p.t.Fatal(err)
	}
	writeText(p.t, strings.TrimSuffix(file, ".png")+suffix+".png", string(png))
}
