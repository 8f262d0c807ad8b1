package textfile

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"
)

func inUTF16(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func save(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestRead(t *testing.T) {
	const clean = "name: größe 😀\nsecond: \uFFFD" + Mark + "\n"
	windows := strings.ReplaceAll(clean, "\n", "\r\n")
	joined := Mark + Mark + strings.Replace(windows, "\n", "\n"+Mark, 1)
	for how, saved := range map[string]string{
		"clean":            clean,
		"Notepad":          Mark + windows,
		"PowerShell":       inUTF16(Mark+windows, binary.LittleEndian),
		"big-endian":       inUTF16(Mark+clean, binary.BigEndian),
		"old Mac":          strings.ReplaceAll(clean, "\n", "\r"),
		"joined":           joined,
		"joined in UTF-16": inUTF16(joined, binary.LittleEndian),
	} {
		path := save(t, saved)
		if got, err := Read(path, len(saved)); err != nil || string(got) != clean {
			t.Errorf("%s: %q, %v", how, got, err)
		}
		if _, err := Read(path, len(saved)-1); err == nil || !strings.Contains(err.Error(), "larger than") {
			t.Errorf("%s, over the limit: %v", how, err)
		}
	}
}

func TestInvalidTextIsRefused(t *testing.T) {
	wide := inUTF16(Mark+"one\n", binary.LittleEndian)
	for _, c := range []struct {
		how, saved, line string
		want             error
	}{
		{"Windows-1252", "one\nGr\xfc\xdfe\n", "2", errUTF8},
		{"Windows-1252 after a mark", Mark + "one\nGr\xfc\xdfe\n", "2", errUTF8},
		{"far from the start", strings.Repeat("größe\n", 5000) + "\xfc", "5001", errUTF8},
		{"UTF-8 that is cut off", "one\n\xc3", "2", errUTF8},
		{"UTF-16 without a mark", inUTF16("one\n", binary.LittleEndian), "1", errNUL},
		{"big-endian without a mark", inUTF16("größe\n", binary.BigEndian), "1", errNUL},
		{"UTF-32", "\xff\xfe\x00\x00a\x00\x00\x00", "1", errNUL},
		{"UTF-16 that is cut off", wide + "a", "2", errUTF16},
		{"a high surrogate alone", wide + "\x3d\xd8a\x00", "2", errUTF16},
		{"a low surrogate alone", wide + "\x00\xde", "2", errUTF16},
		{"UTF-16 after UTF-8", "one\n" + wide, "2", errUTF8},
	} {
		path := save(t, c.saved)
		if _, err := Read(path, 1<<20); !errors.Is(err, c.want) || !strings.HasPrefix(err.Error(), path+": line "+c.line+": ") {
			t.Errorf("%s: %v", c.how, err)
		}
		if _, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(c.saved)))); !errors.Is(err, c.want) {
			t.Errorf("%s, as a stream: %v", c.how, err)
		}
	}
}

func TestReadStopsAtItsLimit(t *testing.T) {
	const endless = "/dev/zero"
	if _, err := os.Stat(endless); err != nil {
		t.Skip("this system has no endless file")
	}
	if _, err := Read(endless, 1<<20); err == nil || !strings.Contains(err.Error(), "larger than") {
		t.Error(err)
	}
}

// FuzzDecode: input is accepted exactly if it is text in one of the encodings, and then comes out unchanged.
func FuzzDecode(f *testing.F) {
	for _, seed := range []string{"", "secret", Mark + "я😀", "\xff\xfe\xfd\xff", "\xfe\xff\xd8\x3d\xde\x00", "\xff\xfe\xfd\xff\xff", "\xfe\xff\xd8\x3d"} {
		f.Add([]byte(seed))
	}
	f.Add([]byte(inUTF16(Mark+strings.Repeat("\uFFFD😀", 2000), binary.LittleEndian))) // longer than the buffers
	f.Fuzz(func(t *testing.T, b []byte) {
		want, valid := strings.TrimPrefix(string(b), Mark), utf8.Valid(b)
		for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
			units := make([]uint16, len(b)/2)
			if _, err := binary.Decode(b, order, units); err == nil && len(units) > 0 && units[0] == 0xFEFF {
				runes := utf16.Decode(units[1:])
				want, valid = string(runes), len(b)%2 == 0 && slices.Equal(utf16.Encode(runes), units[1:])
			}
		}
		valid = valid && !strings.Contains(want, "\x00")
		streamed, err := io.ReadAll(NewReader(iotest.HalfReader(bytes.NewReader(b))))
		if (err == nil) != valid || valid && string(streamed) != want {
			t.Fatalf("the stream %x became %q, %v", b, streamed, err)
		}
		got, err := Decode(b)
		if (err == nil) != valid || valid && !strings.Contains(want, Mark) && string(got) != want {
			t.Fatalf("%x became %q, %v", b, got, err)
		}
	})
}

func TestMarshalJSONIsLikeTheStandardLibrary(t *testing.T) {
	v := struct {
		Text  string            `json:"text"`
		Zero  int               `json:"zero,omitempty"`
		List  []string          `json:"list"`
		Names map[string]string `json:"names"`
	}{Text: "<Grüße> \uFFFD", Names: map[string]string{"b": "", "a": ""}}
	want, _ := json.MarshalIndent(v, "", "  ")
	if got, err := MarshalJSON(v, jsontext.WithIndent("  ")); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
	for _, invalid := range []any{"Gr\xfc\xdfe", json.RawMessage("\"Gr\xfc\xdfe\"")} {
		if _, err := MarshalJSON(invalid); err == nil || !strings.HasSuffix(err.Error(), "invalid UTF-8") || strings.Contains(err.Error(), "json") {
			t.Errorf("%T: %v", invalid, err)
		}
	}
}

// FuzzUnmarshalJSON: no error names a Go type.
func FuzzUnmarshalJSON(f *testing.F) {
	for _, seed := range []string{`[]`, `{"a":1}`, `{"b":[true]}`, `{"b":[1e99]}`, `{"c":{"a":2}}`, `{"a":"\ud800"}`, `{"a"`, `{}{}`} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var v struct {
			A string
			B []int
			C map[string]*bool
		}
		err := UnmarshalJSON([]byte(text), &v)
		for _, word := range []string{"Go ", "struct", "json:", "jsontext", "%!"} {
			if err != nil && strings.Contains(err.Error(), word) && !strings.Contains(text, word) {
				t.Fatalf("%q: %v", text, err)
			}
		}
	})
}
