package textfile

import "testing"

func TestSecret(t *testing.T) {
	for saved, want := range map[string]string{
		"a b":                            "a b",
		"a b\n":                          "a b",
		" a b \r\n\r\n":                  "a b",
		Mark + "a b\r\n":                 "a b",
		"\xff\xfea\x00 \x00b\x00\n\x00":  "a b",
		"\xfe\xff\x00a\x00 \x00b\x00\n":  "a b",
		"\n\x80 random bytes\n":          "\n\x80 random bytes\n",
		"\nrandom bytes with a \x00 \t ": "\nrandom bytes with a \x00 \t ",
	} {
		if got := Secret(saved); got != want {
			t.Errorf("%q gives %q, want %q", saved, got, want)
		}
	}
}
