package wire

import (
	"bytes"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestWrongSlotPrefix(t *testing.T) {
	for name, body := range map[string]string{
		"no number": "\x2d\x00\x00", "no frame": "\x2d\x00\x00\x00\x01", "slot 0": "\x2d\x00\x00\x00\x00\x0c\xa0",
	} {
		var f Frame
		if err := DecodeFrame([]byte(body), &f); !errors.Is(err, ErrMalformed) || f.Slot != 0 {
			t.Errorf("%s: %v, slot %d", name, err, f.Slot)
		}
	}
}

func TestLongTokenOfASlotPassesASmallPayloadLimit(t *testing.T) {
	login := Frame{Type: TypeLogin, Slot: 7, Token: strings.Repeat("t", MaxLoginToken)}
	var f Frame
	err := NewFrameReader(bytes.NewReader(AppendFrame(nil, &login)), 16).Next(&f)
	if err != nil || f.Slot != 7 || f.Token != login.Token {
		t.Errorf("%v: slot %d, a token of %d bytes", err, f.Slot, len(f.Token))
	}
}

func TestSlotsPageHasValidFrames(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/slots.md")
	frames := regexp.MustCompile(`(?m)^([<>]) (\{.*\})`).FindAllSubmatch(page, -1)
	if len(frames) == 0 {
		t.Fatalf("the page has no frames: %v", err)
	}
	for _, m := range frames {
		var f Frame
		if err := errors.Join(UnmarshalFrameJSON(m[2], &f), f.Validate(m[1][0] == '>')); err != nil {
			t.Errorf("%s: %v", m[0], err)
		}
	}
}
