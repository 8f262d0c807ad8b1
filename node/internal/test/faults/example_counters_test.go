package faults

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"imroute/testdata/kit/pgrig"
	"imroute/testdata/kit/ports"
)

func TestExampleCounters(t *testing.T) {
	source, err := os.ReadFile("../../../../docs/examples/counters/main.go")
	if err != nil {
		t.Fatal(err)
	}
	if guide, err := os.ReadFile("../../../../docs/build/go-programs.md"); !strings.Contains(string(guide), string(source)) {
		t.Errorf("the guide does not show the example as it is: %v", err)
	}
	db := pgrig.Start(t)
	db.Exec(regexp.MustCompile(`create table .*;`).FindAllString(string(source), -1)...)
	addrs := []string{ports.Free(t), ports.Free(t), ports.Free(t)}
	t.Setenv("DATABASE_URL", db.URL("imroute"))
	instances(t, "counters", len(addrs), func(i int) []string { return []string{"-listen", addrs[i]} })
	count := 0 // a request that has failed may have counted too
	for _, addr := range addrs {
		var got []byte
		if err := awaitErr(startWait, func(context.Context) error {
			r, err := http.Post("http://"+addr+"/visits", "", nil)
			if err == nil {
				defer r.Body.Close()
				if got, err = io.ReadAll(r.Body); err == nil && r.StatusCode != http.StatusOK {
					err = fmt.Errorf("%s: %s", r.Status, got)
				}
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
		n, _ := strconv.Atoi(strings.TrimSpace(string(got)))
		if n <= count || db.Value("select n::text from counters") != strconv.Itoa(n) {
			t.Fatalf("the answer after %d is %q", count, got)
		}
		count = n
	}

	increment := regexp.MustCompile("increment = `([^`]*)`").FindStringSubmatch(string(source))[1]
	epoch := db.Value("select epoch::text from counters")
	for _, write := range []struct{ what, epoch, message, want string }{
		{"a former holder", epoch + " - 1", "'a'", strconv.Itoa(count)},
		{"its successor", epoch, "'a'", strconv.Itoa(count + 1)},
		{"a repeat", epoch, "'a'", strconv.Itoa(count + 1)},
	} {
		db.Exec(strings.NewReplacer("$1", "'counter-visits'", "$2", fmt.Sprint("(", write.epoch, ")"), "$3", write.message).Replace(increment))
		if got := db.Value("select n::text from counters"); got != write.want {
			t.Errorf("after %s the count is %s, want %s", write.what, got, write.want)
		}
	}
}
