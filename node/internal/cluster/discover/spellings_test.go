package discover

import (
	"slices"
	"testing"
)

func TestSpellings(t *testing.T) {
	const bare, short = "correct horse battery", "fifteen letters"
	for secret, want := range map[string][]string{
		bare:                    {bare, bare + "\n", bare + "\r\n"},
		bare + "\r\n":           {bare, bare + "\r\n", bare + "\n"},
		"\uFEFF" + bare + " \n": {bare, "\uFEFF" + bare + " \n", "\uFEFF" + bare, bare + "\n", bare + "\r\n"},
		short + "\n":            {short + "\n", short + "\r\n"},
	} {
		if got := spellingsOf(secret); CheckSecret(secret) != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q, %v", secret, got, CheckSecret(secret))
		}
	}
	for _, secret := range []string{short, "                    \n"} {
		if CheckSecret(secret) == nil {
			t.Errorf("%q is accepted", secret)
		}
	}
}
