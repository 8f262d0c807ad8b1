package node

import (
	"net/http"
	"testing"
)

func TestSpansFollowTheEnvironmentUnlessConfigured(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:4318")
	for url, want := range map[string]string{"": "http://127.0.0.1:4318/v1/traces", Off: "", "http://127.0.0.1:1/own": "http://127.0.0.1:1/own"} {
		cfg := Config{Name: "n1", Data: t.TempDir(), Bootstrap: true}
		cfg.Spans = Spans{URL: url, Service: "shop", Headers: http.Header{"Api-Key": {"secret"}}}
		n, err := New(cfg, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := n.cfg.Spans; got.URL != want || want != "" && (got.Service != "shop" || got.Headers.Get("Api-Key") != "secret") {
			t.Errorf("with the URL %q: %+v", url, got)
		}
	}
}
