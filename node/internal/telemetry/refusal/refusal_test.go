package refusal

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"imroute/mesh/wire"
)

func newBook() (*Log, *strings.Builder) {
	out := &strings.Builder{}
	return NewLog(slog.New(slog.NewTextHandler(out, nil)), nil), out
}

func event(what What, id string, code wire.Code) Event {
	return Event{What: what, Client: wire.ClientID{ID: id}, Code: code}
}

func TestLogIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, out := newBook()
		lines := func(want int, after string) {
			t.Helper()
			if got := strings.Count(out.String(), "\n"); got != want {
				t.Fatalf("%d lines after %s, want %d:\n%s", got, after, want, out)
			}
		}
		b.Report(event(Session, "polite", wire.Bye))
		b.Report(event(Session, "in a tunnel", wire.ConnectionLost))
		lines(0, "clients that left by themselves")
		for range 100 {
			b.Report(event(Message, "looping", wire.Forbidden))
		}
		lines(1, "one device in a loop")
		for i := range 100 {
			b.Report(event(Message, fmt.Sprint("device", i), wire.Forbidden))
		}
		lines(linesPerPeriod, "a crowd")
		b.Report(event(Session, "twin", wire.Replaced))
		lines(linesPerPeriod+1, "another kind")

		time.Sleep(periodLength)
		out.Reset()
		b.Report(event(Message, "looping", wire.Forbidden))
		if want := fmt.Sprintf("times=%d\n", 100-(linesPerPeriod-1)+1); !strings.HasSuffix(out.String(), want) {
			t.Errorf("want %q in %q", want, out)
		}
		if n := b.Counts(Message)[wire.Forbidden]; n != 201 {
			t.Errorf("%d events were counted", n)
		}
	})
}

func TestMemoryIsBounded(t *testing.T) {
	b, _ := newBook()
	b.Report(event(Session, "ann/phone", wire.IdleTimeout))
	b.Report(Event{What: Message, Client: wire.ClientID{ID: "ann/phone"}, Code: wire.Forbidden, Target: strings.Repeat("\x1b", 1<<16)})
	for i := range 3 * rememberedRefusals {
		b.Report(event(Login, fmt.Sprint("stranger", i), wire.BadToken))
	}
	if n := b.memory.logins.Len(); n > 2*rememberedRefusals {
		t.Errorf("%d refused logins are remembered", n)
	}
	for _, id := range []string{"ann/phone", "ann"} {
		last := b.Last(wire.ClientID{ID: id})
		if len(last) != 2 || last[0].Code != wire.IdleTimeout || last[1].Target != strings.Repeat(" ", maxTarget) {
			t.Errorf("%s, after the strangers: %+v", id, last)
		}
	}
	if last := b.Last(wire.ClientID{Tenant: "other", ID: "ann"}); last != nil {
		t.Errorf("in another tenant: %+v", last)
	}
}
