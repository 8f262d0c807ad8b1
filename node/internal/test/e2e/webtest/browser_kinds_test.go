package webtest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"imroute/node"
	"imroute/node/admin"
	"imroute/node/client"
	"imroute/node/durable"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/node/web"
	"imroute/testdata/kit/wait"
)

// invoice is a number that JavaScript would round.
const invoice = 1<<62 + 1

type order struct {
	Invoice int64
	Address string
	Notes   []string
	Shipped int
}

// mailServer is an outside service of the orders.
type mailServer struct {
	down atomic.Bool
	sent atomic.Int32
}

type mailServerKey struct{}

func (o *order) Place(t *durable.Turn, note string) (durable.None, error) {
	o.Invoice, o.Notes = invoice, append(o.Notes, note)
	t.Schedule("remind", t.Now().Add(48*time.Hour), t.ID(), (*order).Mail, "reminder")
	return durable.None{}, nil
}

func (o *order) Ship(_ *durable.Turn, parcels int) (durable.None, error) {
	if o.Address == "" {
		return durable.None{}, client.RetryAfter(time.Hour, errors.New("the order has no address "+markup))
	}
	o.Shipped += parcels
	return durable.None{}, nil
}

func (*order) Mail(t *durable.Turn, _ string) (durable.None, error) {
	server := t.Context().Value(mailServerKey{}).(*mailServer)
	if server.down.Load() {
		return durable.None{}, client.Permanent(errors.New("550 mailbox unavailable"))
	}
	server.sent.Add(1)
	return durable.None{}, nil
}

func (o *order) Read(*durable.Turn, durable.None) (order, error) { return *o, nil }

// shopPage is the console of a node that runs the kind order-*.
type shopPage struct {
	*tab
	n    *node.Node
	api  *admin.Client
	mail *mailServer
}

// oddOrder is an id that a page could take for markup, for a command or for another id.
var oddOrder = "order-" + markup + "`imctl`%2e" + strings.Repeat("long", 30) + " "

func openShop(t *testing.T) shopPage {
	browser := startBrowser(t)
	c := testcluster.Start(t, 1)
	p := shopPage{n: c.Nodes[0], api: c.Admin, mail: &mailServer{}}
	must(t, durable.Declare[order](context.WithValue(t.Context(), mailServerKey{}, p.mail), p.n, "order-*"))
	p.tab = openTab(t, browser, "console", "http://"+p.n.Addrs().Admin+"/")
	return p
}

func (p shopPage) place(id, note string) {
	p.t.Helper()
	must(p.t, failure(durable.Call(p.t.Context(), p.n, id, (*order).Place, note)))
}

func (p shopPage) ship(id string, jobs int) {
	p.t.Helper()
	for range jobs {
		must(p.t, durable.Send(p.t.Context(), p.n, id, (*order).Ship, 1))
	}
}

func (p shopPage) read(id string) order {
	p.t.Helper()
	var o order
	wait.For(p.t, "the state of "+id, func() (err error) {
		o, err = durable.Call(p.t.Context(), p.n, id, (*order).Read, durable.None{})
		return err
	})
	return o
}

// figure waits until a figure of a list has a value.
func (p *tab) figure(list, name, want string) {
	p.t.Helper()
	p.gives(all(fmt.Sprintf("#%s [data-key=%q] dd", list, name), "e.textContent"), want)
}

// pressIn clicks the first visible button with a label below an element.
func (p *tab) pressIn(selector, label string) {
	p.t.Helper()
	button := fmt.Sprintf(`[...document.querySelectorAll(%q)].find((b) => b.textContent === %q && b.checkVisibility())`, selector+" button", label)
	p.until(button)
	p.eval(button + `.click() ?? ""`)
}

// editState replaces a part of the text in the open dialog, and saves it.
func (p *tab) editState(old, with string) {
	p.t.Helper()
	p.until(fmt.Sprintf(`document.querySelector("#replace[open] textarea")?.value.includes(%q)`, old))
	p.fill("replace-value", strings.Replace(p.eval(`document.querySelector("#replace-value").value`), old, with, 1))
	p.click("#replace-yes")
}

// TestBrowserConsoleRepairsOrders uses only the console to find why an order is stuck, to repair its state, and to
// retry 300 failed jobs in one step.
func TestBrowserConsoleRepairsOrders(t *testing.T) {
	p := openShop(t)
	p.place("order-17", "rush")
	p.ship("order-17", 26)
	p.mail.down.Store(true)
	for i := range 300 {
		must(t, durable.Send(t.Context(), p.n, fmt.Sprint("order-", 1000+i%181), (*order).Mail, "receipt"))
	}

	p.figure("job-figures", "Set aside", "300")
	p.figure("job-figures", "Waiting jobs", "26")
	p.pictures("cluster-with-jobs")
	p.click(`#job-figures [data-key="Failing"] a`)
	p.matches("#kind-list", `^order-\*\s+1\s+\d+\s+1\s+\d+ B\s+26\s+1\s+300\s+\d+ (?:s|min)\s+1\s*$`)
	p.pictures("kinds")
	p.click(`#kind-list [data-label="Failing"] a`)
	p.matches("#kind-jobs-list", `(?s)^order-17\s+retrying.*in 5\d min.*the order has no address <img.*\{"Ship":1\}`)
	p.pictures("failing")

	p.click("#kind-jobs-list a")
	p.figure("one-facts", "Kind", "order-*")
	p.gives(all("#one-jobs-note", "e.textContent"), "26")
	p.sees("#one-saved-value", fmt.Sprintf("\"Invoice\": %d,\n  \"Address\": \"\"", invoice))
	p.sees("#one-schedules-list", "remind")
	p.pictures("stuck-order")

	// The order takes a call while the operator types, so the first replacement is refused.
	p.pressIn("#one-saved", "Replace…")
	p.sees("#replace[open]", "Replace the state of order-17")
	p.place("order-17", "gift")
	p.editState(`"Address": ""`, `"Address": "1 Main St"`)
	p.sees("#replace-refused", "the state has changed since this dialog read it")
	p.pictures("conflict")
	p.pressIn("#replace", "Start again from the present state")
	p.until(`document.querySelector("#replace-value").value.includes("gift")`)
	p.editState(`"Address": ""`, `"Address": "1 Main St`)
	p.sees("#replace-refused", "that is not JSON")
	p.editState(`1 Main St`, `1 Main St"`)
	p.sees("#said", "The state of order-17 is replaced.")
	p.pressIn("#one-jobs-list", "Retry…")
	p.confirm("1 job is retried.", "of order-17?")
	p.sees("#one-saved-value", `"Shipped": 26`)
	p.sees("#one-jobs-note", "none")
	if o := p.read("order-17"); o.Invoice != invoice || o.Address != "1 Main St" || len(o.Notes) != 2 || o.Shipped != 26 {
		t.Errorf("the repaired order is %+v", o)
	}

	p.click(`#one-facts [data-key="Kind"] a`)
	p.sees("#kind-jobs-note", "1–50 of 300")
	p.sees("#kind-jobs-list", "550 mailbox unavailable")
	p.pictures("set-aside")
	p.turn("kind-jobs", "Next page")
	p.sees("#kind-jobs-note", "51–100 of 300")
	p.turn("kind-jobs", "First page")
	p.mail.down.Store(false)
	p.pressIn("#kind-jobs", "Retry all…")
	p.confirm("300 jobs are retried.", "Retry all failed jobs of the kind order-*?", "That is 300 jobs")
	p.sees("#kind-jobs-note", "none")
	p.figure("kind-figures", "Set aside", "0")
	p.figure("kind-figures", "Waiting jobs", "0")
	if sent := p.mail.sent.Load(); sent != 300 {
		t.Errorf("%d mails are sent, want 300", sent)
	}
}

// A browser removes the id ".." from a path.
func TestBrowserConsoleAsksBeforeItRemovesAState(t *testing.T) {
	p := openShop(t)
	_, err := p.api.ReplaceState(t.Context(), "..", []byte(`{"Dots":2}`), admin.ReplaceStateOptions{Force: true})
	must(t, err)
	p.visit("client=..")
	p.sees("#one-saved-value", `"Dots": 2`)
	p.pressIn("#one-saved", "Replace…")
	p.sees("#replace[open]", "Replace the state of")
	p.fill("replace-value", "")
	p.click("#replace-yes")
	p.sees("#ask[open]", "Remove the state of")
	_, err = p.api.State(t.Context(), "..")
	must(t, err)
	p.confirm("is removed.", "Remove the state of")
}

// TestBrowserConsoleKinds has the other lists and actions of a kind's page.
func TestBrowserConsoleKinds(t *testing.T) {
	p := openShop(t)
	for _, id := range append(numbered("order-%02d", 0, 60), oddOrder) {
		p.place(id, markup)
	}
	p.leavesInstancesOutOfTheClients()
	p.listsAndDeletesStates()
	p.discardsSchedules()
	p.discardsJobs()
	p.replacesABinaryState()
	p.countsManyClientsWithoutInstances()

	p.visit("pattern=cart-*")
	p.sees("#kind-state", "no such kind")
	p.gives(all("#kind-lists", "e.checkVisibility()"), "false")
}

func (p shopPage) leavesInstancesOutOfTheClients() {
	p.open("clients")
	p.sees("#online-list", "order-00")
	p.gives(all(`#online-list [title^="kind:"]`, "e.title"), "")
	p.open("kinds")
	p.sees("#kind-list", "order-*")
	p.click(`#kind-list [data-label="Instances"] a`)
	p.matches("#online-list", `^kind:order-/\w+`)
	p.sees("#online-note", "1 in")
}

// With more clients than one request returns, the total comes from the cluster's count, which includes instances.
func (p shopPage) countsManyClientsWithoutInstances() {
	var opening sync.WaitGroup
	for ids := range slices.Chunk(numbered("order-x%d", 0, 1000), 50) {
		opening.Go(func() {
			for _, id := range ids {
				if _, err := durable.Call(p.t.Context(), p.n, id, (*order).Read, durable.None{}); err != nil {
					p.t.Error(err)
				}
			}
		})
	}
	opening.Wait()
	p.open("clients")
	wait.For(p.t, "the total of the clients", func() error {
		online, err := p.api.PresenceCount(p.t.Context(), nil)
		want := fmt.Sprintf("of 1,%03d in all tenants, unsorted", online.Clients-1-1000)
		if got := p.text("#online-note"); err == nil && !strings.HasSuffix(got, want) {
			return fmt.Errorf("it is %q, want %q", got, want)
		}
		return err
	})
}

func (p shopPage) listsAndDeletesStates() {
	p.visit("pattern=order-*&list=states")
	p.sees("#kind-states-note", "1–50 of 61")
	p.turn("kind-states", "Next page")
	p.sees("#kind-states-note", "51–61 of 61")
	p.pictures("states")
	p.typeInto("#kind-search", "5") // within the pattern
	p.gives(all("#kind-states-note", "e.textContent"), "10")
	p.pressIn("#kind-states-list", "Delete…")
	p.confirm("order-50 is deleted, with its state, 0 jobs and 1 schedule.", "Delete order-50?")
	p.figure("kind-figures", "States", "60")
	if o := p.read("order-50"); o.Invoice != 0 {
		p.t.Errorf("the deleted order is %+v", o)
	}
}

func (p shopPage) discardsSchedules() {
	p.click("#to-schedules")
	p.gives(all("#kind-schedules-note", "e.textContent"), "9")
	p.pressIn("#kind-schedules-list", "Show")
	p.matches("#details[open]", `(?s)the schedule remind of order-51.*in 1 d 23 h.*"Mail": "reminder"`)
	p.click("#details-done")
	p.pressIn("#kind-schedules-list", "Discard…")
	p.confirm("1 schedule is discarded.", "Discard the schedule remind of order-51?")
	p.pressIn("#kind-schedules", "Discard all…")
	p.confirm("8 schedules are discarded.", "Discard all schedules of all ids that begin with order-5?")
	p.submit("kind-search", "")
	p.sees("#kind-schedules-note", "1–50 of 51")
	p.pictures("schedules")
}

func (p shopPage) discardsJobs() {
	p.ship(oddOrder, 3)
	p.ship("order-01", 2)
	payload := `{"Mail":"` + strings.Repeat("<b>long ", 200) + `"}`
	must(p.t, failure(p.api.Send(p.t.Context(), admin.SendRequest{To: oddOrder, Payload: &payload, Keep: true, TimeoutMS: 60_000})))
	p.click("#to-jobs")
	p.figure("kind-figures", "Failing", "2")
	p.gives(all("#kind-jobs-note", "e.textContent"), "6")
	p.fitsEachWidth()
	p.pictures("odd-jobs")

	p.click(`#kind-jobs-list a[href*="long"]`)
	p.gives(all("#one-name", "e.innerText"), `"`+oddOrder+`"`)
	p.gives(all("#one-jobs-note", "e.textContent"), "4")
	p.sees("#one-saved-value", "<img src=x")
	p.fitsEachWidth()
	p.pictures("odd-order")
	p.pressIn("#one-jobs-list tr:last-child", "Show")
	p.sees("#details-payload", strings.Repeat("<b>long ", 200))
	p.pictures("job")
	p.click("#details-done")
	p.pressIn("#one-jobs-list tr:last-child", "Discard…")
	p.confirm("1 job is discarded.", oddOrder)
	p.pressIn("#one-jobs", "Discard all…")
	p.confirm("3 jobs are discarded.", `Discard all jobs of "`+oddOrder+`"?`)
	p.sees("#one-jobs-note", "none")

	p.visit("pattern=*")
	p.gives(all(`#kind-jobs-list a`, "e.textContent"), "order-01|order-01")
	p.pressIn("#kind-jobs", "Discard all…")
	p.confirm("2 jobs are discarded.", "Discard all jobs of all ids?")
}

// fitsEachWidth checks that the view needs no scrolling to the side: on a phone, and at the least widths of the other layouts.
func (p *tab) fitsEachWidth() {
	p.t.Helper()
	for _, width := range []int64{360, 961, 1152} {
		p.do(chromedp.EmulateViewport(width, 780))
		if got := p.eval(fmt.Sprintf("String(Math.max(document.documentElement.scrollWidth, %d))", width)); got != fmt.Sprint(width) {
			p.t.Errorf("the view is %s pixels wide on a screen of %d", got, width)
		}
	}
}

func (p shopPage) replacesABinaryState() {
	ctx := p.t.Context()
	held, err := p.n.Hold(ctx, "meter", node.Handler{Message: func(node.Message) {}})
	must(p.t, err)
	must(p.t, held.Save(ctx, []byte("a\r\n\x00")))
	p.visit("client=meter")
	p.sees("#one-saved-note", "binary, shown in base64")
	p.pressIn("#one-saved", "Replace…")
	p.editState("YQ0KAA==", "/wA=")
	p.sees("#said", "The state of meter is replaced.")
	p.sees("#one-saved-value", "/wA=")
}

// TestBrowserJSONText lays out random values, and compares the result with that of the browser.
func TestBrowserJSONText(t *testing.T) {
	browser := startBrowser(t)
	site := httptest.NewServer(web.Console())
	t.Cleanup(site.Close)
	p := openTab(t, browser, "console", site.URL+"/console/json_text.js")
	wrong := p.eval(`import("/console/json_text.js").then(({ compact, indent }) => {
		let seed = 1;
		const below = (n) => (seed = (seed * 48271) % 2147483647) % n;
		const some = (make) => Array.from({ length: below(4) }, make);
		const text = () => some(() => '"\\{}[],: \n\u2028é'[below(12)]).join("");
		const value = (depth) => [
			text, () => (below(2000) - 1000) / 7, () => null, () => true,
			() => some(() => value(depth + 1)), () => Object.fromEntries(some(() => [text(), value(depth + 1)])),
		][below(depth < 5 ? 6 : 4)]();
		for (let i = 0; i < 5000; i++) {
			const v = value(0);
			const [short, long] = [JSON.stringify(v), JSON.stringify(v, null, 2)];
			if (indent(short) !== long || compact(long) !== short) return short;
		}
		const exact = '{"b":9007199254740993,"1":1.0,"e":1E400,"s":"' + "\\\\".repeat(500_000) + '"}';
		const deep = "[".repeat(10_000) + "]".repeat(10_000);
		return [exact, deep].find((json) => compact(indent(json)) !== json || indent(json).length > 2 ** 21)?.slice(0, 80) ?? "";
	})`)
	if wrong != "" {
		t.Errorf("wrong for %s", wrong)
	}
}
