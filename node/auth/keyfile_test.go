package auth

import (
	"strings"
	"testing"
)

func TestParseKeysReadsAnyEncoding(t *testing.T) {
	text := `[{"kid":"main","alg":"HS256","key":"` + strings.Repeat("A", 44) + `"}]` + "\r\n"
	wide := strings.Join(strings.Split(text, ""), "\x00")
	for _, file := range []string{"\uFEFF" + text, "\xff\xfe" + wide + "\x00", "\xfe\xff\x00" + wide} {
		if keys, err := ParseKeys([]byte(file)); err != nil || keys[0].ID != "main" {
			t.Errorf("%.8q: %v, %v", file, keys, err)
		}
	}
}
