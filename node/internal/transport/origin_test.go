package transport

import (
	"strings"
	"testing"
)

func TestAllows(t *testing.T) {
	for pattern, x := range map[string]struct{ yes, no string }{
		"https://app.example.com":       {"https://app.example.com https://app.example.com:443", "http://app.example.com https://app.example.com:8443 https://app.example.com.evil.test null"},
		" HTTPS://App.Example.com:443/": {"https://app.example.com", "https://example.com"},
		"https://*.example.com":         {"https://a.example.com https://a.b.example.com", "https://example.com https://evilexample.com https://evil.test/.example.com https://a.example.com@evil.test"},
		"https://pr-*.example.com":      {"https://pr-12.example.com", "https://www.example.com"},
		"*.example.com":                 {"http://a.example.com https://a.example.com", "ftp://a.example.com https://a.example.com:81 a.example.com"},
		"http://localhost:*":            {"http://localhost http://localhost:5173", "https://localhost:5173 http://localhost.evil.test:80"},
		"http://[::1]:3000":             {"http://[::1]:3000", "http://[::1] http://1:3000"},
		"capacitor://localhost":         {"capacitor://localhost", "http://localhost"},
		"file://":                       {"file:// FILE:///", "null file://host app:// https://example.com"},
		"file://*":                      {"file:// file://host", "null app://"},
		"app:///":                       {"app://", "file://"},
		"*:*":                           {"https://example.com:8", "file://"},
		"null":                          {"null", "https://example.com"},
		"*":                             {"https://example.com:8 null file://", ""},
	} {
		l, err := ParseOrigins([]string{pattern, ""})
		if err != nil {
			t.Fatal(err)
		}
		for page := range strings.FieldsSeq(x.yes) {
			if !l.Allows(page) {
				t.Errorf("%s refuses %s", pattern, page)
			}
		}
		for page := range strings.FieldsSeq(x.no) {
			if l.Allows(page) {
				t.Errorf("%s allows %s", pattern, page)
			}
		}
	}
}

func TestWrongPatterns(t *testing.T) {
	for _, pattern := range []string{"https://example.com/app", "wss://example.com", "https://", "ws://", "file:///index.html", "a b", "https://bücher.example", "example.com:http"} {
		if _, err := ParseOrigins([]string{pattern}); err == nil || !strings.Contains(err.Error(), pattern) {
			t.Errorf("%s: %v", pattern, err)
		}
	}
}

func TestSame(t *testing.T) {
	for _, x := range []struct {
		page, host string
		want       bool
	}{
		{"https://example.com", "Example.com", true},
		{"https://example.com", "example.com:443", true},
		{"http://[::1]:7902", "[::1]:7902", true},
		{"https://example.com:8443", "example.com", false},
		{"https://example.com", "", false},
		{"null", "null", false},
		{"file://", "", false},
	} {
		if SameOrigin(x.page, x.host) != x.want {
			t.Errorf("%+v", x)
		}
	}
}

// FuzzParse: a pattern without a wildcard allows only pages that name its host.
func FuzzParse(f *testing.F) {
	f.Add("https://*.example.com", "https://a.example.com")
	f.Add("[::1]:80", "http://[::1]")
	f.Fuzz(func(t *testing.T, pattern, page string) {
		l, err := ParseOrigins([]string{pattern})
		if err == nil && l.Allows(page) && !strings.Contains(pattern, "*") && !strings.Contains(strings.ToLower(page), l[0].host) {
			t.Errorf("%q allows %q", pattern, page)
		}
	})
}
