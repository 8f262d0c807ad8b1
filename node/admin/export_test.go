package admin_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"imroute/mesh/wire"
	"imroute/node/admin"
	"imroute/testdata/kit/wait"
)

func TestExportWithoutItsEndFails(t *testing.T) {
	const first = `{"type":"user","of_a_later_release":1}` + "\n"
	for rest, want := range map[string]string{
		"":                                      "incomplete",
		`{"type":"mess`:                         "incomplete",
		`{"type":"error","reason":"no writer"}`: "no writer",
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, first+rest)
		}))
		t.Cleanup(node.Close)
		c, err := admin.NewClient(admin.ClientConfig{Addrs: []string{node.URL}, Timeout: wait.Patience})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		var out strings.Builder
		err = c.ExportUser(t.Context(), wire.ClientID{ID: "ann"}, &out)
		if err == nil || !strings.Contains(err.Error(), want) || out.String() != first {
			t.Errorf("with the end %q: wrote %q, and returned %v", rest, &out, err)
		}
	}
}
