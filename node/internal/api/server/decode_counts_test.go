package server

import (
	"encoding/json/jsontext"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"imroute/node/admin"
)

func listOf(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }

func TestListsAreCountedBeforeDecoding(t *testing.T) {
	for _, c := range []struct {
		field, item string
		most        int
		into        any
	}{
		{"refs", `{}`, 100, new(admin.SendRequest)},
		{"to", `""`, 1000, new(admin.SendManyRequest)},
		{"scopes", `""`, 1000, new(admin.APIKeyRequest)},
	} {
		body := func(n int) []byte { return fmt.Appendf(nil, `{%q:%s}`, c.field, listOf(c.item, n)) }
		if err := decodeBody(body(c.most), c.into); err != nil {
			t.Errorf("%d %s: %v", c.most, c.field, err)
		}
		for _, n := range []int{c.most + 1, 700_000} {
			raw := body(n)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := decodeBody(raw, c.into)
			runtime.ReadMemStats(&after)
			if want := fmt.Sprintf("%q has more than %d items", c.field, c.most); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%d %s: %v, want %s", n, c.field, err, want)
			}
			if used := after.TotalAlloc - before.TotalAlloc; used > 1<<20 {
				t.Errorf("refusing %d %s took %d bytes", n, c.field, used)
			}
		}
	}
}

func TestPayloadIsAnyJSON(t *testing.T) {
	for _, value := range []string{`{"a": [1, "b"]}`, `12.50`, `true`, listOf("0", 5000)} {
		var q admin.SendRequest
		if err := decodeBody([]byte("\uFEFF"+`{"payload": `+value+`,"to":"bob"}`), &q); err != nil || *q.Payload != value || q.To != "bob" {
			t.Errorf("%.20s: %+v, %v", value, q, err)
		}
	}
}

// Each pass over this payload allocates once for each of its names, so the allocations count the passes.
func TestPayloadIsParsedOnce(t *testing.T) {
	var names []string
	for i := range 5000 { // a decoder remembers each name, to refuse a duplicate
		names = append(names, fmt.Sprintf(`"key%d":0`, i))
	}
	payload := `{"key":"",` + strings.Join(names, ",") + "}"
	body := []byte(`{"to":"bob","payload":` + payload + "}")
	once := testing.AllocsPerRun(3, func() { jsontext.Value(payload).IsValid() })
	all := testing.AllocsPerRun(3, func() {
		if err := decodeBody(body, new(admin.SendRequest)); err != nil {
			t.Fatal(err)
		}
	})
	if all > 1.5*once {
		t.Errorf("decoding takes %.0f allocations, and one pass over the payload %.0f", all, once)
	}
}
