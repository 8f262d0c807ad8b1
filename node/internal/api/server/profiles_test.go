package server

import (
	"fmt"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
)

func get(path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	serveProfiles(w, httptest.NewRequest("GET", "/debug/pprof/"+path, nil))
	return w
}

func TestProfilesParse(t *testing.T) {
	for path, timed := range map[string]bool{"heap?gc=1": false, "allocs?seconds=0.02": true, "profile?seconds=0.02": true} {
		p, err := profile.Parse(get(path).Body)
		if err != nil || timed != (p.DurationNanos > 0) {
			t.Errorf("%s: %v\n%v", path, err, p)
		}
	}
}

func TestTexts(t *testing.T) {
	for _, c := range []struct {
		path   string
		status int
		text   string
	}{
		{"", 200, "goroutine?debug=1"},
		{"goroutine?debug=2", 200, "TestTexts"},
		{"trace?seconds=0.01", 200, " trace"},
		{fmt.Sprintf("symbol?x+%#x", reflect.ValueOf(serveProfiles).Pointer()), 200, "server.serveProfiles"},
		{"nothing", 404, "no such profile"},
		{"heap?debug=1&seconds=1", 400, "either"},
	} {
		if w := get(c.path); w.Code != c.status || !strings.Contains(w.Body.String(), c.text) {
			t.Errorf("%s: %d %.200q", c.path, w.Code, w.Body)
		}
	}
}
