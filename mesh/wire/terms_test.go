package wire

import (
	"math"
	"strings"
	"testing"
)

// A released SDK ends its session over a longer header.
func TestLargestDataFitsTheHeader(t *testing.T) {
	const most = math.MaxUint64
	name := strings.Repeat("n", maxName)
	f := Frame{
		Type: TypeEntry, From: name, To: name, Instance: most, Re: most, Seq: most, At: most, Time: most,
		Revised: most, Edited: most, Stopped: 1, Data: strings.Repeat("1", MaxMessageData),
		Trace: strings.Repeat("t", MaxTrace),
	}
	for range MaxReactionKeys {
		f.Reactions = append(f.Reactions, Reaction{Key: name[:MaxReactionKey], Count: math.MaxUint32, Own: true})
	}
	if size, err := len(AppendFrame(nil, &f)), f.Validate(false); err != nil || size > min(MaxHeader, FrameSize(&f)) {
		t.Errorf("%d bytes, and FrameSize says %d: %v", size, FrameSize(&f), err)
	}
}

func TestDataMustSuitEveryReader(t *testing.T) {
	deepest := strings.Repeat(`{"a":[`, 16) + `"[["` + strings.Repeat("]}", 16)
	for _, data := range []string{"", deepest, `"\ud83c\udf0d"`, ` [{"a":1}, {"a":2}] `} {
		if err := CheckMessageData(data); err != nil {
			t.Errorf("%s: %v", data, err)
		}
	}
	for _, data := range []string{"[" + deepest + "]", `"\ud83c"`, `{"a":1,"a":2}`, "\"\xff\"", "1 2", " "} {
		if CheckMessageData(data) == nil {
			t.Errorf("%q was accepted", data)
		}
	}
}

func TestEndOfAJobMayHaveAClaim(t *testing.T) {
	end := Frame{Type: TypePing, Handover: 32, At: 7, Code: Refused, Claim: MessageFailed}
	if err := end.Validate(true); err != nil {
		t.Errorf("the end of a job is refused: %v", err)
	}
	if ping := (Frame{Type: TypePing, Claim: MessageFailed}); ping.Validate(true) == nil {
		t.Error("an ordinary ping may have a claim")
	}
}

func TestWrongTermsAreRefused(t *testing.T) {
	for want, f := range map[string]Frame{
		"set keep":         {Data: "1"},
		"must be JSON":     {Keep: 1, Data: "{"},
		"at most 4096":     {Keep: 1, Data: strings.Repeat("1", MaxMessageData+1)},
		"forwards others":  {Keep: 1, Data: "1", Refs: []Ref{{To: "bob", Seq: 1}}},
		"only for open":    {Keep: 1, StoppableBy: "bob"},
		"needs an author":  {Keep: 1, Open: 1, Exclusive: 1},
		"without a device": {Keep: 1, Open: 1, StoppableBy: "bob/phone"},
	} {
		f.Type, f.To, f.ID = TypeSend, "bob", 1
		if err := f.Validate(true); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
