package faults

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/ports"
	"imroute/testdata/kit/tier"
)

func readDocs(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Each Go block below each of these headings is an excerpt of an example, apart from its indentation.
func TestGuidesQuoteTheirExamples(t *testing.T) {
	squeeze := func(code string) string { return strings.Join(strings.Fields(code), " ") }
	for _, quote := range []struct{ page, heading, example string }{
		{"build/go-programs.md", "Several instances", "shop/main.go"},
		{"build/go-programs.md", "Stop an instance", "shop/main.go"},
		{"build/durable-ids.md", "Turns", "shop/sales/wallet.go"},
		{"build/durable-ids.md", "Work that waits", "shop/sales/order.go"},
		{"build/durable-ids.md", "Due times", "shop/sales/order.go"},
		{"build/durable-ids.md", "Test a kind", "shop/sales/sales_test.go"},
		{"build/gateway.md", "The program", "gateway/main.go"},
	} {
		_, section, _ := strings.Cut(readDocs(t, quote.page), "\n## "+quote.heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(section, -1)
		source := squeeze(readDocs(t, "examples/"+quote.example))
		differs := func(block []string) bool { return !strings.Contains(source, squeeze(block[1])) }
		if len(blocks) == 0 || slices.ContainsFunc(blocks, differs) {
			t.Errorf("%q in %s does not show the example %s as it is", quote.heading, quote.page, quote.example)
		}
	}
}

// incrementAt calls the instances in turn, as a load balancer would.
func incrementAt(addrs []string, name, user string) increment {
	var calls atomic.Int32
	return func(ctx context.Context, key string) (int, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // the instance may be paused
		defer cancel()
		q, _ := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addrs[int(calls.Add(1))%len(addrs)]+"/"+name, nil)
		q.Header.Set("Idempotency-Key", key)
		q.SetBasicAuth(user, "")
		r, err := http.DefaultClient.Do(q)
		if err != nil {
			return 0, err
		}
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		if err != nil || r.StatusCode != http.StatusOK {
			return 0, fmt.Errorf("%s: %s (%v)", r.Status, body, err)
		}
		return strconv.Atoi(strings.TrimSpace(string(body)))
	}
}

// wantOwnKeys lets two users choose the same key.
func wantOwnKeys(t *testing.T, addrs []string) {
	t.Helper()
	for i, user := range []string{"ann", "bob", "ann", "bob"} {
		var got int
		err := awaitErr(startWait, func(ctx context.Context) (err error) {
			got, err = incrementAt(addrs, "shared", user)(ctx, "first")
			return err
		})
		if want := i%2 + 1; err != nil || got != want {
			t.Errorf("%s got the count %d, want %d: %v", user, got, want, err)
		}
	}
}

// awaitAllReady returns when any one instance may fail.
func awaitAllReady(t *testing.T, addrs []string) {
	t.Helper()
	for _, addr := range addrs {
		if err := awaitErr(startWait, func(context.Context) error {
			r, err := http.Get("http://" + addr + "/readyz")
			if err != nil {
				return err
			}
			defer r.Body.Close()
			if r.StatusCode != http.StatusOK {
				return errors.New(r.Status)
			}
			return nil
		}); err != nil {
			t.Fatalf("%s is not ready: %v", addr, err)
		}
	}
}

// Each instance is paused and killed in turn, so the store's writer is too. At last all are killed at once.
func TestExampleCounters(t *testing.T) {
	if !supported {
		t.Skip("pausing a process needs Linux")
	}
	addrs := []string{ports.Free(t), ports.Free(t), ports.Free(t)}
	all := instances(t, "counters", len(addrs), func(i int) []string { return []string{"-listen", addrs[i]} })
	wantOwnKeys(t, addrs)
	var checker commits
	var callers sync.WaitGroup
	defer callers.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	names := []string{"a", "b", "c", "d", "e", "f"}
	for _, name := range names {
		callers.Go(func() { checker.withKeys(ctx, name, incrementAt(addrs, name, "ann")) })
	}
	awaitCounts := func(when string) {
		t.Helper()
		for _, name := range names {
			enough := checker.progress(name) + len(addrs)
			if err := awaitErr(startWait, func(context.Context) error {
				if checker.progress(name) < enough {
					return fmt.Errorf("%s does not count: %v", name, checker.violations())
				}
				return nil
			}); err != nil {
				t.Fatalf("%s: %v", when, err)
			}
		}
	}
	awaitCounts("at first")
	restart := func(in *instance) { in.Process = start(t, in.Cmd.Path, in.Cmd.Args[1:]...) }
	for i := range all {
		in := &all[i]
		awaitAllReady(t, addrs)
		if err := pauseProcess(in.Cmd.Process); err != nil {
			t.Fatal(err)
		}
		awaitCounts("during a pause")
		if err := resumeProcess(in.Cmd.Process); err != nil {
			t.Fatal(err)
		}
		awaitCounts("after a pause")
		in.Kill()
		awaitCounts("after a kill")
		restart(in)
		awaitLine(t, in.Process, "ready")
	}
	for i := range all {
		all[i].Kill()
	}
	for i := range all {
		restart(&all[i])
	}
	awaitCounts("after all were killed")
	if wrong := checker.violations(); len(wrong) > 0 {
		t.Error(wrong)
	}
}

func TestRecipeForOwnDatabase(t *testing.T) {
	tier.Long(t, "starts PostgreSQL")
	guide, db := readDocs(t, "build/go-reference.md"), pgrig.Start(t)
	db.Exec(regexp.MustCompile(`create table .*;`).FindAllString(guide, -1)...)
	for _, step := range []struct{ what, statement, epoch, message, want string }{
		{"the first holder", "claim", "1", "", "0"},
		{"its successor", "claim", "2", "", "0"},
		{"a late claim", "claim", "1", "", "0"},
		{"a write of the former holder", "increment", "1", "'a'", "0"},
		{"one of its successor", "increment", "2", "'a'", "1"},
		{"a repeat", "increment", "2", "'a'", "1"},
	} {
		statement := regexp.MustCompile(step.statement + " += `([^`]*)`").FindStringSubmatch(guide)[1]
		db.Exec(strings.NewReplacer("$1", "'counter-visits'", "$2", step.epoch, "$3", step.message).Replace(statement))
		if got := db.Value("select n::text from counters"); got != step.want {
			t.Errorf("after %s the count is %s, want %s", step.what, got, step.want)
		}
	}
}
