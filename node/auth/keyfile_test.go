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

func TestParseKeysChangesNoText(t *testing.T) {
	for file, want := range map[string]string{
		"[{\"kid\":\"m\xfcller\"}]":   "line 1: the text is not valid UTF-8",
		"[\x00]\x00":                  "UTF-16 without a byte order mark",
		`[{"kid":"\ud83d"}]`:          `field "0/kid": not valid JSON: invalid surrogate pair`,
		`{"keys":[{"kid":"\ud83d"}]}`: "invalid surrogate pair",
		`[{"kid":"a","kid":"b"}]`:     `"kid" is given twice`,
		`[{"kid":1}]`:                 `field "0/kid": want text`,
		`[[]]`:                        `field "0": want an object`,
	} {
		if _, err := ParseKeys([]byte(file)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", file, err, want)
		}
	}
}
