package server

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"imroute/node/admin"
)

func FuzzEncodePage(f *testing.F) {
	for _, seed := range []string{"", "short", "\x00\"\\<\u2028", "é€😀", "\xff"} {
		f.Add(seed, uint16(1))
		f.Add(seed, uint16(textPiece))
	}
	f.Fuzz(func(t *testing.T, part string, times uint16) {
		text := strings.Repeat(part[:min(len(part), 20)], int(times))
		page := admin.ChangePage{Changes: []admin.Change{{From: text, Payload: &text}, {}, {To: "x" + text}}}
		want, wantErr := encode(page)
		e, err := encodePage(page)
		if (err == nil) != (wantErr == nil) {
			t.Fatalf("got %v, want %v", err, wantErr)
		}
		if err != nil {
			return
		}
		var got bytes.Buffer
		e.writeTo(&got)
		if !bytes.Equal(got.Bytes(), want) {
			t.Errorf("got %.300s, want %.300s", &got, want)
		}
		if e.size() > 3*len(text)+8<<10 {
			t.Errorf("three texts of %d bytes hold %d", len(text), e.size())
		}
	})
}

func TestLongPageGetsMoreTime(t *testing.T) {
	e, err := encodePage(strings.Repeat("x", 3*renewEvery+renewEvery/2))
	renewals := 0
	e.writeTo(&renewing{w: io.Discard, renew: func() { renewals++ }})
	if err != nil || renewals != 3 {
		t.Errorf("%d renewals: %v", renewals, err)
	}
}
