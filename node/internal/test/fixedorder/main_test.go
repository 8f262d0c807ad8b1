package main

import (
	_ "embed"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"imroute/testdata/kit/tier"
)

func TestMain(m *testing.M) {
	tier.PackageCI()
	m.Run()
}

//go:embed sample.txt
var sample string

// inSample changes to a module that has only the sample's tests.
func inSample(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"go.mod": "module sample\ngo 1.25\n", "sample_test.go": sample} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func needsOverlay(t *testing.T) {
	if _, err := fittingOverlay(t.Context(), t.TempDir()); errors.Is(err, errMisfit) {
		t.Skip(err)
	}
}

func command(t *testing.T, args string) (string, error) {
	var out strings.Builder
	err := run(t.Context(), strings.Fields(args), &out)
	return out.String(), err
}

func TestSeedDecidesTheRun(t *testing.T) {
	needsOverlay(t)
	inSample(t)
	outcome := func(seed string) string {
		out, err := command(t, "-v -runs 5 -seed "+seed+" . TestEverything")
		lines := regexp.MustCompile(`(?m)^(seen|trace): .*`).FindAllString(out, -1)
		if err != nil || len(lines) != 2 {
			t.Fatalf("%v\n%s", err, out)
		}
		return strings.Join(lines, "\n")
	}
	first := outcome("7")
	if again := outcome("7"); again != first {
		t.Errorf("one seed, two runs:\n%s\n%s", first, again)
	}
	if other := outcome("8"); traceOf(other) == traceOf(first) {
		t.Errorf("two seeds, one run:\n%s", first)
	}
}

func TestStallsFindARaceAndItsCommandRepeatsIt(t *testing.T) {
	needsOverlay(t)
	inSample(t)
	if out, err := command(t, "-seed 1 -seeds 50 -stalls=false . TestRace"); err != nil {
		t.Fatalf("without stalls: %v\n%s", err, out)
	}
	out, err := command(t, "-seed 1 -seeds 50 -workers 1 . TestRace")
	_, repeat, _ := strings.Cut(out, "go run ./node/internal/test/fixedorder ")
	if err == nil || repeat == "" {
		t.Fatalf("with stalls: %v\n%s", err, out)
	}
	repeat, _, _ = strings.Cut(repeat, "\n")
	again, err := command(t, strings.ReplaceAll(repeat, "'", ""))
	if err == nil || traceOf(again) != traceOf(out) || !strings.Contains(again, "the goroutine was late") {
		t.Errorf("%s: %v\n%s\nat first:\n%s", repeat, err, again, out)
	}
}

func TestStallsHideNoLockThatWouldStopTime(t *testing.T) {
	needsOverlay(t)
	inSample(t)
	out, err := command(t, "-v -seed 1 . TestLockDuringSleep")
	if err == nil || !strings.Contains(out, "waits for a lock") || !strings.Contains(out, "TestLockDuringSleep.func1.1") {
		t.Errorf("want the cause, and the goroutines: %v\n%s", err, out)
	}
}

func TestSeedThatTakesTooMuchMemoryFails(t *testing.T) {
	needsOverlay(t)
	inSample(t)
	out, err := command(t, "-memory 64 . TestGrowth")
	if err == nil || !strings.Contains(out, "more than the 64 MiB") || !strings.Contains(out, "synctest bubble") {
		t.Errorf("want the cause, and the goroutines: %v\n%s", err, out)
	}
}

func TestSearchNeedsATestInVirtualTime(t *testing.T) {
	needsOverlay(t)
	inSample(t)
	for _, test := range []string{"TestRealTime", "TestRenamed"} {
		if out, err := command(t, ". "+test); err == nil || !strings.Contains(out, "no test has run in virtual time") {
			t.Errorf("%s: %v\n%s", test, err, out)
		}
	}
}

func TestOtherGoRunsTestsInItsOwnOrder(t *testing.T) {
	inSample(t)
	fitting := edits
	defer func() { edits = fitting }()
	for name, misfit := range map[string]edit{
		"a text is missing":        {"runtime/proc.go", "func ofAnotherGo() {", "$0"},
		"an edit does not compile": {"crypto/rand/rand.go", "package rand", "$0; var _ = ofAnotherGo"},
	} {
		edits = append(slices.Clip(fitting), misfit)
		out, err := command(t, "-seeds 2 . TestEverything")
		if err != nil || !strings.Contains(out, "Go's own order") || !strings.Contains(out, "2 seeds") {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

func TestWholeClustersRepeat(t *testing.T) {
	tier.Long(t, "compiles the nodes a second time")
	needsOverlay(t)
	t.Chdir("../../../..")
	for _, test := range []string{"^TestSimulation$", "^TestCombinations$", "^TestFleet$ -args -size 10"} {
		if out, err := command(t, "-seed 1 -seeds 2 -runs 2 ./node/internal/test/faults "+test); err != nil {
			t.Errorf("%s: %v\n%s", test, err, out)
		}
	}
}

func TestCommandRepeatsTheFlagsOfTheTest(t *testing.T) {
	s := search{pkg: "./faults", test: "^TestFleet$", testFlags: []string{"-size", "500"}, stalls: true, memoryMiB: defaultMemoryMiB}
	if got := s.command(7); !strings.HasSuffix(got, "-seed 7 ./faults '^TestFleet$' -args '-size' '500'") {
		t.Error(got)
	}
}

func TestBadArgumentsAreNamed(t *testing.T) {
	for args, want := range map[string]string{
		"-seed 0 . TestRace": "seeds begin at 1",
		"-runs 0 . TestRace": "at least 1",
		". TestRace -seed 7": "flags first",
	} {
		if _, err := command(t, args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}
