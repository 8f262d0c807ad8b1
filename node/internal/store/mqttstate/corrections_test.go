package mqttstate

import (
	"slices"
	"testing"
	"time"

	"imroute/node/internal/base/mqttmsg"
	"imroute/node/internal/base/walltime"
)

func TestFrozenCorrectionWithItsFirstStamp(t *testing.T) {
	const hour = 3_600_000
	decisions, err := readDecisions(readAll(t, "../../../../testdata/formats/8/ledger-agreed-time/facts"))
	if want := (walltime.Corrections{{From: 10 * hour, To: 100 * hour, Since: 9 * hour, Attested: true}}); err != nil ||
		!slices.Equal(decisions.corrections, want) {
		t.Errorf("the decisions are %+v: %v", decisions, err)
	}
}

func TestStoredMessageExpiresByItsOwnStamp(t *testing.T) {
	corrections := walltime.Corrections{{From: 2000, To: 100_000, Since: 1000}}
	for stored, want := range map[int64]bool{900: true, 1100: false} {
		m := mqttmsg.Message{QoS: 1, Expires: stored + 5000}
		e := source{}.encode(&Kept{At: 1, Seq: 1, Time: stored, Props: m.Append(nil)})
		if got, err := MessageOf(&e, corrections); err != nil || got.Expired(time.UnixMilli(100_000)) != want {
			t.Errorf("stored at %d, it is %+v: %v", stored, got, err)
		}
	}
}
