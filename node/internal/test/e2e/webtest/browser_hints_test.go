package webtest_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"imroute/node"
	"imroute/node/internal/base/system"
	"imroute/node/internal/telemetry/trace"
	"imroute/node/internal/test/kit/testcluster"
	"imroute/testdata/kit/testcert"
	"imroute/testdata/kit/tier"
)

func TestBrowserConsoleAnnouncesACertificate(t *testing.T) {
	tier.Long(t, "starts a node and a browser")
	browser := startBrowser(t)
	file := filepath.Join(t.TempDir(), "ca.crt")
	if err := os.WriteFile(file, []byte(testcert.Authority(t, "collector", nil).PEM()), 0o600); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": "https://127.0.0.1:1", "OTEL_EXPORTER_OTLP_CERTIFICATE": file}
	c := testcluster.Start(t, 1, func(cfg *node.Config) {
		cfg.Spans = trace.ExportFrom(func(name string) string { return env[name] })              // no span is ever sent
		cfg.Host = &system.Host{Now: func() time.Time { return time.Now().Add(22 * time.Hour) }} // of the certificate's 24
	})
	p := openTab(t, browser, "hints", "http://"+c.Nodes[0].Addrs().Admin+"/")
	p.sees("#hints", `"CN=collector" of OTEL_EXPORTER_OTLP_CERTIFICATE on node n1 expires`)
}
