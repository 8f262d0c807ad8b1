package server

import (
	"strings"
	"testing"
)

func TestCommandLineHasNoValues(t *testing.T) {
	args := strings.Fields("imctl node start --store postgres://me:secret@db/chat --bootstrap --secret=secret")
	got := strings.ReplaceAll(withoutValues(args), "\x00", " ")
	if want := "imctl node start --store xxxxx --bootstrap --secret=xxxxx"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
