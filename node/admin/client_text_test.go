package admin

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRequestsChangeNoText(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s was called", r.URL) }))
	defer node.Close()
	c, err := NewClient(ClientConfig{Addrs: []string{node.URL}, Token: "t"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Import(t.Context(), ImportRequest{Messages: []ImportedMessage{{Payload: new("Gr\xfc\xdfe")}}})
	if e, ok := errors.AsType[*Error](err); !ok || e.Status != StatusBadRequest || !strings.HasSuffix(e.Text, "invalid UTF-8") {
		t.Errorf("text in Windows-1252: %v", err)
	}
}
