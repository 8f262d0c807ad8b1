package ops

import (
	"strings"
	"testing"
	"unicode/utf8"

	"imroute/cli/clitest"
	"imroute/node/admin"
)

func TestImportReadsTimes(t *testing.T) {
	const refusal = `field "time": want a time, such as "2024-05-01T12:00:00Z", with its zone, not `
	for value, want := range map[string]string{
		`"2024-05-01T12:00:00Z"`:     "",
		`"2024-05-01 12:00:00Z"`:     "",
		`"2024-05-01T14:00:00+0200"`: "",
		`"2024-05-01 12:00:00"`:      refusal + `"2024-05-01 12:00:00"`,
		`1714564800`:                 refusal + `"1714564800"`,
		`null`:                       refusal + `"null"`,
	} {
		some, err := readImported(newImportInput(strings.NewReader(`{"key":"k","time":` + value + `}`)))
		switch {
		case want == "" && (err != nil || some[0].Key != "k" || some[0].Time.Unix() != 1714564800):
			t.Errorf("%s: got %+v, %v", value, some, err)
		case want != "" && (err == nil || err.Error() != want):
			t.Errorf("%s: got %v, want %s", value, err, want)
		}
	}
}

// runImport returns the exit code, the output and the requests of an import.
func runImport(t *testing.T, input string) (code int, said string, requests []string) {
	api := clitest.NewAPI(t, map[string]any{"POST /v1/import": admin.ImportResult{}})
	w := newWorld(t)
	w.In = input
	code, out, errs := w.Run("conversation", "import", "--addr", api.Addr(), "--token", "t")
	return code, out + errs, api.Requests()
}

const importedLine = `{"key":"1","from":"ann","kind":"user","to":"bob","time":"2024-05-01T12:00:00Z","payload":"Grüße"}`

func TestImportReadsLinesAndArrays(t *testing.T) {
	lines := importedLine + "\r\n" + importedLine
	wide := "\xfe\xff"
	for _, r := range lines {
		wide += string([]byte{0, byte(r)})
	}
	for _, input := range []string{lines, "\uFEFF" + lines, wide, "[" + importedLine + ",\n" + importedLine + "]\n", "[][" + importedLine + "]" + importedLine} {
		code, said, requests := runImport(t, input)
		if code != 0 || said != "2 messages imported\n" || strings.Count(strings.Join(requests, ""), `"Grüße"`) != 2 {
			t.Errorf("%.20q: exit code %d, %s%q", input, code, said, requests)
		}
	}
}

func TestImportChangesNoText(t *testing.T) {
	for second, want := range map[string]string{
		"{\"payload\":\"Gr\xfc\xdfe\"}": "the text is not valid UTF-8: save it as UTF-8",
		"{\x00}\x00":                    "the text has a NUL character, as UTF-16 without a byte order mark does",
		`{"payload":"\ud83d"}`:          `field "payload": not valid JSON: invalid surrogate pair`,
		`{"payload":"a","payload":"b"}`: `"payload" is given twice`,
		`{"key":1}`:                     `field "key": want text`,
		`{"kind":1}`:                    `field "kind": want text`,
		`{"kind":"room"}`:               `field "kind": `,
		`{"text":"a"}`:                  `unknown field "text"`,
		`"a"`:                           "want an object",
		`[[]]`:                          "want an object",
		`[`:                             "the JSON is incomplete",
		`]`:                             "not valid JSON",
	} {
		code, said, requests := runImport(t, importedLine+"\n"+second)
		if code != 1 || !strings.Contains(said, "message 2 of the standard input: "+want) || len(requests) > 0 {
			t.Errorf("%q: exit code %d, %s%q", second, code, said, requests)
		}
	}
}

func TestImportRefusesEndlessMessage(t *testing.T) {
	largest := `{"payload":"` + strings.Repeat(`\u0001`, 1<<20) + `"}`
	text := strings.NewReader(largest + `{"payload":"` + strings.Repeat("x", 3*mostImportedBytes))
	input := newImportInput(text)
	if some, err := readImported(input); len(some) != 1 || err != nil {
		t.Fatalf("the largest payload: %d messages, %v", len(some), err)
	}
	if _, err := readImported(input); err == nil || err.Error() != "it is larger than 8.0 MiB" || text.Len() < mostImportedBytes {
		t.Errorf("%v, with %d bytes left", err, text.Len())
	}
}

// FuzzReadImported: a payload has no replacement character that the input lacks.
func FuzzReadImported(f *testing.F) {
	for _, seed := range []string{importedLine, "[" + importedLine + "]", `{"payload":"\ud83d"}`, "{\"payload\":\"\xfc\"}"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, input string) {
		some, _ := readImported(newImportInput(strings.NewReader(input)))
		given := strings.Contains(input, "\uFFFD") || strings.Contains(strings.ToLower(input), `\ufffd`)
		for _, m := range some {
			if m.Payload != nil && strings.ContainsRune(*m.Payload, utf8.RuneError) && !given {
				t.Fatalf("%q became %q", input, *m.Payload)
			}
		}
	})
}
