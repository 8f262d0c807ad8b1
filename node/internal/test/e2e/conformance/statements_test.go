package conformance

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"imroute/node/internal/mqtt/packet"
)

// sections has the last statement of each section, from appendix B of each standard.
var sections = map[packet.Version]string{
	packet.V311: `
		1.5.3-3 2.2.2-2 2.3.1-7 3.1.0-2 3.1.2-24 3.1.3-11 3.1.4-5 3.2.0-1 3.2.2-6 3.3.1-12 3.3.2-3
		3.3.4-1 3.3.5-2 3.6.1-1 3.8.1-1 3.8.3-4 3.8.4-6 3.9.3-2 3.10.1-1 3.10.3-2 3.10.4-6 3.12.4-1
		3.14.1-1 3.14.4-3 4.1.0-2 4.3.1-1 4.3.2-2 4.3.3-2 4.4.0-1 4.5.0-2 4.6.0-6 4.7.1-3 4.7.2-1
		4.7.3-4 4.8.0-2 6.0.0-4 7.0.0-2 7.1.1-1 7.1.2-1`,
	packet.V5: `
		1.5.4-3 1.5.5-1 1.5.7-1 2.1.3-1 2.2.1-6 2.2.2-1 3.1.0-2 3.1.2-30 3.1.3-12 3.1.4-6 3.2.0-2
		3.2.2-22 3.3.1-13 3.3.2-20 3.3.4-10 3.4.2-3 3.5.2-3 3.6.1-1 3.6.2-3 3.7.2-3 3.8.1-1 3.8.3-5
		3.8.4-8 3.9.2-2 3.9.3-2 3.10.1-1 3.10.3-2 3.10.4-6 3.11.2-2 3.11.3-2 3.12.4-1 3.14.0-1
		3.14.1-1 3.14.2-4 3.14.4-3 3.15.1-1 3.15.2-3 4.1.0-2 4.2.0-1 4.3.1-1 4.3.2-5 4.3.3-13 4.4.0-2
		4.5.0-2 4.6.0-6 4.7.0-1 4.7.1-2 4.7.2-1 4.7.3-4 4.8.2-6 4.9.0-3 4.12.0-7 4.12.1-2 4.13.1-1
		4.13.2-1 6.0.0-4`,
}

// gapInV5 is a number that the standard skips.
const gapInV5 = "MQTT-2.2.1-1"

func allStatements(t *testing.T, v packet.Version) (all []string) {
	for field := range strings.FieldsSeq(sections[v]) {
		var section string
		var last int
		if _, err := fmt.Sscan(strings.Replace(field, "-", " ", 1), &section, &last); err != nil {
			t.Fatal(err)
		}
		for n := range last {
			all = append(all, fmt.Sprintf("MQTT-%s-%d", section, n+1))
		}
	}
	return slices.DeleteFunc(all, func(s string) bool { return v == packet.V5 && s == gapInV5 })
}

const manual = "README.md"

// explained returns the statements in the manual's rows "| version | statements | why |".
func explained(t *testing.T, v packet.Version) (all []string) {
	text, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	row := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(v.String()) + ` \| ([^|]+) \| [^|]+ \|$`)
	for _, cells := range row.FindAllStringSubmatch(string(text), -1) {
		for number := range strings.SplitSeq(cells[1], ", ") {
			all = append(all, "MQTT-"+number)
		}
	}
	return all
}

func TestEveryStatementIsCovered(t *testing.T) {
	for _, v := range versions {
		var tested []string
		for _, c := range slices.Concat(storeChecks(), liveChecks(), refusalChecks) {
			tested = append(tested, c.statements(v)...)
		}
		all, excused := allStatements(t, v), explained(t, v)
		for _, s := range all {
			switch hasTest, hasLine := slices.Contains(tested, s), slices.Contains(excused, s); {
			case !hasTest && !hasLine:
				t.Errorf("%v: %s has neither a check nor a line in the manual", v, s)
			case hasTest && hasLine:
				t.Errorf("%v: %s has a check, but the manual says that it has none", v, s)
			}
		}
		for _, s := range slices.Concat(tested, excused) {
			if s != unnumbered && !slices.Contains(all, s) {
				t.Errorf("%v has no statement %s", v, s)
			}
		}
		t.Logf("%v: %d statements, of which the manual explains %d", v, len(all), len(excused))
	}
}
