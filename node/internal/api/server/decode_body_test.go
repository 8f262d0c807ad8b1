package server

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"imroute/node/admin"
	"imroute/node/textfile"
)

// TestBodyTypes: decodeBody can name and describe each field of every body.
func TestBodyTypes(t *testing.T) {
	n := 0
	for _, rt := range table() {
		if rt.in == nil {
			continue
		}
		n++
		typ := rt.in
		for f := range typ.Fields() {
			if f := f; fieldWants(f.Type) == "" || f.Tag.Get("json") == "" || f.Anonymous {
				t.Errorf("%s: field %s", rt.endpoint, f.Name)
			}
		}
	}
	if n < 10 {
		t.Errorf("%d bodies", n)
	}
}

func TestBodyTimes(t *testing.T) {
	for _, text := range []string{"2024-05-01T12:00:00Z", "2024-05-01 12:00:00Z", `2024-05-01T14:00:00\u002B0200`} {
		var q admin.ImportRequest
		err := decodeBody([]byte(`{"messages":[{"time":"`+text+`"}]}`), &q)
		if err != nil || q.Messages[0].Time.Unix() != 1714564800 {
			t.Errorf("%s: %+v, %v", text, q, err)
		}
	}
}

// FuzzDecodeBody: encoding/json accepts every accepted body as well, with the same meaning. Texts
// arrive unchanged.
func FuzzDecodeBody(f *testing.F) {
	f.Add(`{"to":"a","payload":"\ud83d\ude00","timeout_ms":5}`)
	f.Add(`{"To":"a"}`)
	f.Add(`{"to":"a","t\u006f":"b"}`)
	f.Add(`{"payload":"\ud800"}`)
	f.Add(` null `)
	f.Add(`{"to":["a"]}{`)
	f.Fuzz(func(t *testing.T, body string) {
		var got admin.SendRequest
		err := decodeBody([]byte(body), &got)
		if err != nil {
			for _, word := range []string{"slice", "struct", "uint32", "json:", "admin."} {
				if e := asError(err); strings.Contains(e.Text, word) && !strings.Contains(body, word) && !strings.Contains(e.Text, "not valid JSON") {
					t.Errorf("%q: %v", body, err)
				}
			}
			return
		}
		var loose struct{ Payload any }
		_ = json.Unmarshal([]byte(body), &loose)
		if _, isText := loose.Payload.(string); !isText && got.Payload != nil || !utf8.ValidString(body) || strings.HasPrefix(body, textfile.Mark) {
			return // encoding/json reads neither such a payload nor a byte order mark
		}
		var want admin.SendRequest
		if err := json.Unmarshal([]byte(body), &want); err != nil && strings.TrimSpace(body) != "" {
			t.Fatalf("%q: %v", body, err)
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("%q: %+v, encoding/json: %+v", body, got, want)
		}
		if strings.ContainsRune(got.To, utf8.RuneError) && !strings.ContainsRune(body, utf8.RuneError) && !strings.Contains(strings.ToLower(body), `\ufffd`) {
			t.Fatalf("%q became %q", body, got.To)
		}
	})
}
