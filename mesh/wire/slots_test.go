package wire

import (
	"bytes"
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestWrongSlotPrefix(t *testing.T) {
	for name, body := range map[string]string{
		"no number": "\x2d\x00\x00", "no frame": "\x2d\x00\x00\x00\x01", "slot 0": "\x2d\x00\x00\x00\x00\x0c\xa0",
		"no count": "\x32\x00", "empty bundle": "\x32\x00\x00\x0c\xa0", "short bundle": "\x32\x00\x02\x00\x00\x00\x01\x0c\xa0",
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
	page, err := os.ReadFile("../../node/hold/PROTOCOL.md")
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

func TestLimitOfABundle(t *testing.T) {
	for size, want := range map[int]error{MaxBundle: nil, MaxBundle + 1: ErrMalformed} {
		ack := Frame{Type: TypeAck, Instance: 1, ID: 1, ToSlots: slices.Repeat([]uint32{1<<32 - 1}, size)}
		if err := NewFrameReader(bytes.NewReader(AppendFrame(nil, &ack)), 16).Next(new(Frame)); !errors.Is(err, want) {
			t.Errorf("%d slots in binary: %v", size, err)
		}
		text, _ := AppendFrameJSON(nil, &ack)
		if err := UnmarshalFrameJSON(text, new(Frame)); !errors.Is(err, want) {
			t.Errorf("%d slots in JSON: %v", size, err)
		}
	}
}

func TestProgramsOwnToSlotsIsIgnored(t *testing.T) {
	for _, value := range []string{`true`, `7`, `"x"`, `{}`, `[]`, `[0]`, `[1,"x"]`} {
		var f Frame
		if err := UnmarshalFrameJSON([]byte(`{"type":"ack","to_slots":`+value+`}`), &f); err != nil || f.ToSlots != nil {
			t.Errorf("%s: slots %v, %v", value, f.ToSlots, err)
		}
	}
}
