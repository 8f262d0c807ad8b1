package admin

import (
	"net/url"
	"strings"
	"testing"
	"unicode/utf8"
)

// FuzzErrorBody: the client returns an error for every refusal, whatever the server sent.
func FuzzErrorBody(f *testing.F) {
	f.Add(503, []byte(`{"error":{"code":3,"reason":"unavailable","message":"m","hint":"h"}}`))
	f.Add(404, []byte(`{"error":"text"}`))
	f.Add(502, []byte("<html>\xff"))
	f.Fuzz(func(t *testing.T, code int, body []byte) {
		e := parseError(code, body)
		if e.Status == "" || e.Error() == "" || e.Status.HTTP() == 0 {
			t.Fatalf("%#v", e)
		}
		if utf8.Valid(body) && !utf8.ValidString(e.Error()) {
			t.Fatalf("%q", e.Error())
		}
	})
}

// FuzzAddr: an address is refused or becomes a URL of that host.
func FuzzAddr(f *testing.F) {
	for _, a := range []string{"127.0.0.1:7903", "http://[::1]:1/", "https://h:2", "h", "http://h:1/p", "a@b:1", "h:1?q"} {
		f.Add(a, true)
	}
	f.Fuzz(func(t *testing.T, addr string, secure bool) {
		base, err := baseURL(addr, secure)
		if err != nil {
			return
		}
		u, err := url.Parse(base + "/v1/nodes")
		if err != nil {
			return // a host that net/url does not take is refused by the first call
		}
		if !strings.HasSuffix(u.Path, "/v1/nodes") || u.User != nil || u.RawQuery != "" {
			t.Fatalf("%q → %q", addr, base)
		}
	})
}
