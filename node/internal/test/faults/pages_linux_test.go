package faults

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

var updatePages = flag.Bool("update-pages", false, "write the lists in FAULTS.md and MUTATIONS.md")

func TestPageOfFaults(t *testing.T) {
	var list strings.Builder
	for _, f := range matrixFaults() {
		fmt.Fprintln(&list, "-", f.Name)
	}
	pageEndsWith(t, "FAULTS.md", list.String())
}

func TestPageOfMutations(t *testing.T) {
	var list results
	list.row("mutation", "without the rule that", "tried by")
	for _, m := range mutations() {
		how := m.trouble.name
		if m.standIn[0] != "" {
			how = fmt.Sprintf("`%s` of `%s`: %s", strings.ReplaceAll(m.standIn[1], "|", ", "), m.standIn[0], m.why)
		}
		list.row(m.name, m.rule, how)
	}
	pageEndsWith(t, "MUTATIONS.md", list.table())
}

func pageEndsWith(t *testing.T, file, list string) {
	t.Helper()
	const mark = "<!-- `make docs` generates the rest of this page. -->\n"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(page), mark)
	want := head + mark + "\n" + list
	if *updatePages {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Error(err)
		}
	} else if string(page) != want {
		t.Errorf("%s is stale: run make docs", file)
	}
}
