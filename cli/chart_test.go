package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"imroute/cli/internal/flagkind"
)

func chartValues(t *testing.T) (values map[string]any) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(readText(t, "deploy/chart/values.yaml")), &values); err != nil {
		t.Fatal(err)
	}
	return values
}

func TestCompatChartValues(t *testing.T) {
	keepsBaseline(t, "chart.txt", valueFacts("", chartValues(t)))
}

// valueFacts lists each value with its default.
func valueFacts(path string, values map[string]any) (facts []string) {
	for key, value := range values {
		if inner, _ := value.(map[string]any); len(inner) > 0 {
			facts = append(facts, valueFacts(path+key+".", inner)...)
		} else {
			text, _ := json.Marshal(value) // all keys are strings
			facts = append(facts, fmt.Sprintf("%s%s %s", path, key, text))
		}
	}
	return facts
}

// TestManualReferenceOfTheChart keeps the list current by which the chart recognizes mistyped values and flags.
func TestManualReferenceOfTheChart(t *testing.T) {
	const path = "deploy/chart/known.json"
	start, flags := commandAt(t, compatRoot(t), "node start"), map[string]string{}
	var protective []string
	for _, set := range []*pflag.FlagSet{start.InheritedFlags(), start.LocalFlags()} {
		set.VisitAll(func(f *pflag.Flag) {
			flags[f.Name] = f.Value.Type()
			if flagkind.IsProtective(f) {
				protective = append(protective, f.Name)
			}
		})
	}
	want, err := json.MarshalIndent(map[string]any{"values": chartValues(t), "flags": flags, "protective": protective}, "", " ")
	want = append(want, '\n')
	if err == nil && *updateManual {
		err = os.WriteFile(path, want, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(readText(t, path), string(want)); diff != "" {
		t.Errorf("cli/%s is stale: run make docs\n%s", path, diff)
	}
}
