package textfile

import (
	"strings"
	"unicode/utf8"
)

// Secret returns a secret, a token or a key without what saving it has added: a byte order mark, the encoding UTF-16,
// and white space at both ends. So the bytes of a file, or a variable that was filled from it, give the value that
// imctl reads from that file. Bytes that are not text stay as they are.
func Secret(saved string) string {
	if utf8.ValidString(saved) && !strings.Contains(saved, Mark) && !strings.Contains(saved, "\x00") {
		return strings.TrimSpace(saved) // without a copy, for login tokens
	}
	text, err := Decode([]byte(saved))
	if err != nil {
		return saved
	}
	return strings.TrimSpace(string(text))
}
