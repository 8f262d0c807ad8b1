package mqttstate

import "testing"

func TestFrozenHiddenSessions(t *testing.T) {
	decisions, err := readDecisions(readAll(t, "../../../../testdata/formats/6/ledger-hidden/facts"))
	if err != nil {
		t.Fatal(err)
	}
	b := &batch{decisions: decisions}
	for number, reads := range map[uint64]bool{7: false, 8: true, 9: false} {
		s := &session{number: number}
		if b.readersOf(Topic{"t", "plant/power"}).has(s) != reads || !b.readersOf(Topic{"u", "plant/power"}).has(s) {
			t.Errorf("session %d has the wrong topics", number)
		}
	}
}
