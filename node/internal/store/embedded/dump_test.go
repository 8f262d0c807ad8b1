package embedded

import "testing"

func TestDumpKnowsEveryRow(t *testing.T) {
	var dumped [len(rowFormats)]bool
	for _, rows := range dumpedRows {
		dumped[rows.kind] = true
	}
	for kind, format := range rowFormats {
		if format != 0 && (!dumped[kind] || kind >= scratchNamespace) {
			t.Errorf("a move to PostgreSQL would lose the rows %q: see dumpedRows", rune(kind))
		}
	}
}
