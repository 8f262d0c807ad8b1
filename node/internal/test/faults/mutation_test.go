package faults

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"imroute/mesh/wire"
	"imroute/testdata/kit/child"
	"imroute/testdata/kit/seed"
)

// TestMutations disables the rules of the program one by one. The test fails for each rule that
// no checker misses. The test writes .results/mutations.md.
//
// Each mutation runs until a checker detects it, at most five times. Each run has a new cluster and its own
// seed. Every trouble also runs once without a mutation, and must then pass all checks.
func TestMutations(t *testing.T) {
	onRequest(t, "make mutations runs it")
	checkSwitches(t)
	const runs = 5
	binary := binary(t, mutated)
	seeds := rand.New(rand.NewPCG(seed.Of(t), 4))
	table := results{file: "mutations.md", title: "Rules taken out of the program, and who noticed", command: "make mutations"}
	table.row("mutation", "without the rule that", "trouble", "caught by", "after runs")
	clean := map[string]bool{} // by trouble: the run without a mutation passed
	for _, m := range mutations() {
		if !strings.Contains(m.name, *only) {
			continue
		}
		if m.standIn[0] != "" {
			t.Run(m.name, func(t *testing.T) {
				testStandIn(t, m)
				table.row(m.name, m.rule, m.why, fmt.Sprintf("`%s` of `%s`", m.standIn[1], m.standIn[0]), 1)
			})
			continue
		}
		tr := m.trouble
		if _, known := clean[tr.name]; !known {
			clean[tr.name] = t.Run("none/"+tr.name, func(t *testing.T) {
				seed := seeds.Uint64()>>32 + 1
				if v := tr.try(t, binary, "", seed); v.check != "" {
					t.Errorf("without a mutation, seed %d: %s: %s", seed, v.check, v.text)
				}
			})
		}
		if !clean[tr.name] {
			table.row(m.name, m.rule, tr.name, "not known: the trouble alone is noticed", 0)
			continue
		}
		t.Run(m.name, func(t *testing.T) {
			for n := 1; n <= runs; n++ {
				seed := seeds.Uint64()>>32 + 1
				v := tr.try(t, binary, m.name, seed)
				t.Logf("seed %d, %v: %s: %.600s", seed, v.took.Round(time.Second), v.check, v.text)
				if v.check != "" {
					table.row(m.name, m.rule, tr.name, v.check, n)
					return
				}
			}
			table.row(m.name, m.rule, tr.name, "NOBODY", runs)
			t.Errorf("no check failed without the rule that %s", m.rule)
		})
	}
	table.publish(t)
}

// testStandIn checks that the stand-in test passes, and fails under the mutation.
func testStandIn(t *testing.T, m mutation) {
	for _, with := range []string{"", m.name} {
		ctx, cancel := context.WithTimeout(context.Background(), child.BuildTimeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, "go", "test", "-vet=off", "-count=1", "-tags=long", binary(t, overlay), "-run", "^("+m.standIn[1]+")$", strings.Replace(m.standIn[0], ".", "imroute", 1))
		cmd.Env = append(os.Environ(), "IMROUTE_MUTATION="+with)
		out, err := cmd.CombinedOutput()
		switch failed := bytes.Contains(out, []byte("--- FAIL")); {
		case with == "" && err != nil:
			t.Errorf("without a mutation: %v\n%s", err, out)
		case with != "" && err == nil:
			t.Errorf("no check failed without the rule that %s", m.rule)
		case with != "" && !failed:
			t.Errorf("no test failed, but: %v\n%s", err, out)
		}
	}
}

// checkSwitches ends the test unless the list has every switch of the patch and no other name.
func checkSwitches(t *testing.T) {
	source, err := os.ReadFile(filepath.Join("../../../..", mutationsPatch))
	if err != nil {
		t.Fatal(err)
	}
	var switches, listed []string
	for _, found := range regexp.MustCompile(`= on\("([^"]+)"\)`).FindAllSubmatch(source, -1) {
		switches = append(switches, string(found[1]))
	}
	for _, m := range mutations() {
		listed = append(listed, m.name)
	}
	slices.Sort(switches)
	slices.Sort(listed)
	if !slices.Equal(switches, listed) {
		t.Fatalf("the patch has %v,\nthe list %v", switches, listed)
	}
}

func TestMutationsAreDescribed(t *testing.T) {
	for _, m := range mutations() {
		if m.rule == "" || (m.trouble.do == nil) == (m.standIn[0] == "") || (m.standIn[0] == "") != (m.why == "") {
			t.Errorf("%s: a mutation needs a rule, and either a trouble or a stand-in test with a reason", m.name)
		}
	}
}

func TestCheckPeaceful(t *testing.T) {
	if found := checkPeaceful(good()); len(found) > 0 {
		t.Fatal(found)
	}
	bad := map[string]func(e *Evidence){
		"time-out": func(e *Evidence) { e.History.Sends[2].Code = wire.Timeout },
		"nobody could say where the recipient is": func(e *Evidence) { e.History.Sends[2].Code = wire.Unavailable },
		"overtaken, without acknowledgement": func(e *Evidence) {
			e.History.Sends[2].Ack, e.History.Sends[2].Return = wire.AckNone, 0
			e.History.Refused = []Refusal{{ID: id(3), At: at(700), Code: wire.OutOfOrder}}
		},
	}
	for name, spoil := range bad {
		e := good()
		spoil(e)
		if len(checkPeaceful(e)) != 1 {
			t.Errorf("%s: %v", name, checkPeaceful(e))
		}
		e.History.SDKs[0].States = append(e.History.SDKs[0].States, SDKState{At: at(505)})
		if found := checkPeaceful(e); len(found) > 0 {
			t.Errorf("%s, but its sender lost its own session: %v", name, found)
		}
	}
}
