package wire

import (
	"strings"
	"unicode"
)

// MaxDescription limits what a holder says about its id, and its reason for a release, in bytes.
const MaxDescription = 200

// Printable returns a copy of the start of a text that a client may have chosen. The copy is valid UTF-8 of no more
// than most bytes, with spaces in place of control characters, so it is fit for a terminal.
func Printable(text string, most int) string {
	text = strings.ToValidUTF8(text[:min(len(text), most)], "")
	return strings.Clone(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text))
}
