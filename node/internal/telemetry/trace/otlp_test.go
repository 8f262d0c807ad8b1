package trace

import (
	"imroute/node/admin"
)

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

const sampled = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

// fromEnv reads variables that are written NAME=VALUE. ~ stands for OTEL_EXPORTER_OTLP.
func fromEnv(variables ...string) Export {
	env := map[string]string{}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		env[strings.Replace(name, "~", "OTEL_EXPORTER_OTLP", 1)] = value
	}
	return ExportFrom(func(name string) string { return env[name] })
}

func TestEndpoint(t *testing.T) {
	for variables, want := range map[string]string{
		"":                          "",
		"~_ENDPOINT=http://c:4318/": "http://c:4318/v1/traces",
		"~_ENDPOINT=http://c/a":     "http://c/a/v1/traces",
		"~_ENDPOINT=http://c ~_TRACES_ENDPOINT=http://d":     "http://d",
		"~_ENDPOINT=http://c OTEL_SDK_DISABLED=TRUE":         "",
		"~_ENDPOINT=http://c OTEL_SDK_DISABLED=1":            "http://c/v1/traces",
		"~_ENDPOINT=http://c OTEL_TRACES_EXPORTER=none":      "",
		"~_ENDPOINT=http://c OTEL_TRACES_SAMPLER=always_off": "",
		"OTEL_TRACES_EXPORTER=otlp":                          "http://localhost:4318/v1/traces",
	} {
		if got := fromEnv(strings.Fields(variables)...).URL; got != want {
			t.Errorf("%s: %q, want %q", variables, got, want)
		}
	}
}

func TestUnusableVariablesAreLogged(t *testing.T) {
	for variable, exports := range map[string]bool{
		"~_PROTOCOL=grpc": true, "~_TIMEOUT=10s": true, "~_COMPRESSION=zstd": true,
		"~_ENDPOINT=collector:4318": false, "~_CERTIFICATE=no-such-file": false, "~_CLIENT_CERTIFICATE=no-such-file": false,
	} {
		var log bytes.Buffer
		p := NewSpans(fromEnv("~_ENDPOINT=http://127.0.0.1:0", variable), "n1", slog.New(slog.NewTextHandler(&log, nil)))
		name, _, _ := strings.Cut(variable[1:], "=")
		if (p != nil) != exports || !strings.Contains(log.String(), name) {
			t.Errorf("%s: exports %t, logs %q", variable, p != nil, &log)
		}
	}
}

func TestRetries(t *testing.T) {
	const hangUp, silent = -1, -2
	for _, c := range []struct {
		name       string
		answers    []int
		retryAfter string
		timeoutMS  string
		ok         bool
		least      time.Duration // of the last pause
	}{
		{name: "transient statuses", answers: []int{429, 502, 503, 504, 200}, ok: true, least: 4 * firstPause},
		{name: "no answer", answers: []int{hangUp, silent, 200}, timeoutMS: "300", ok: true, least: firstPause},
		{name: "Retry-After", answers: []int{429, 200}, retryAfter: "20", ok: true, least: 20 * time.Second},
		{name: "Retry-After beyond the limit", answers: []int{503}, retryAfter: "3600"},
		{name: "bad request", answers: []int{400}},
		{name: "internal error", answers: []int{500}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var requests atomic.Int32
			srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				switch answer := c.answers[min(int(requests.Add(1)), len(c.answers))-1]; answer {
				case hangUp:
					panic(http.ErrAbortHandler)
				case silent:
					<-r.Context().Done()
				default:
					w.Header().Set("Retry-After", c.retryAfter)
					w.WriteHeader(answer)
				}
			}))
			defer srv.Close()
			e, err := newExporter(fromEnv("~_ENDPOINT="+srv.URL, "~_TIMEOUT=3600000", "~_TRACES_TIMEOUT="+c.timeoutMS))
			if err != nil {
				t.Fatal(err)
			}
			var pause time.Duration
			e.sleep = func(_ context.Context, d time.Duration) bool {
				pause = d
				return true
			}
			err = e.send(t.Context(), t.Context(), export(&e.cfg, "n1", nil))
			extra := int(requests.Load()) - len(c.answers) // a busy machine may miss a short time-out
			if (err == nil) != c.ok || extra < 0 || extra > 0 && c.timeoutMS == "" || pause < c.least {
				t.Errorf("%v after %d requests and a last pause of %v", err, requests.Load(), pause)
			}
		})
	}
}

// TestStopEndsTheRetries: a node that stops does not wait for a receiver that is overloaded.
func TestStopEndsTheRetries(t *testing.T) {
	running, stop := context.WithCancel(t.Context())
	defer stop()
	var requests atomic.Int32
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		stop()
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer srv.Close()
	e, err := newExporter(Export{URL: srv.URL})
	if err != nil {
		t.Fatal(err)
	}
	if err := e.send(t.Context(), running, export(&e.cfg, "n1", nil)); err == nil || requests.Load() != 2 {
		t.Errorf("%v after %d requests", err, requests.Load())
	}
}

func TestRequestFollowsTheVariables(t *testing.T) {
	got := make(chan string, 1)
	srv := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var data tracepb.TracesData
		unpacked, err := gzip.NewReader(r.Body)
		if err != nil {
			t.Error(err)
			return
		}
		body, _ := io.ReadAll(unpacked)
		if err := proto.Unmarshal(body, &data); err != nil {
			t.Error(err)
			return
		}
		facts := []string{r.Header.Get("Content-Encoding"), "key=" + r.Header.Get("Key"), "other=" + r.Header.Get("Other")}
		for _, a := range data.ResourceSpans[0].Resource.Attributes {
			facts = append(facts, a.Key+"="+a.Value.GetStringValue())
		}
		got <- strings.Join(facts, " ")
	}))
	srv.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	srv.StartTLS()
	defer srv.Close()
	key, err := x509.MarshalPKCS8PrivateKey(srv.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	both := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: srv.Certificate().Raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	file := filepath.Join(t.TempDir(), "both.pem")
	if err := os.WriteFile(file, append([]byte("\uFEFF"), both...), 0o600); err != nil { // as Windows saves it
		t.Fatal(err)
	}

	p := NewSpans(fromEnv(
		"~_ENDPOINT="+srv.URL, "~_TRACES_COMPRESSION=gzip", "~_HEADERS=key=all,other=1", "~_TRACES_HEADERS=key=traces",
		"~_CERTIFICATE="+file, "~_TRACES_CLIENT_CERTIFICATE="+file, "~_CLIENT_KEY="+file,
		"OTEL_RESOURCE_ATTRIBUTES=service.name=chat,region=eu%2C1",
	), "n1", slog.New(slog.NewTextHandler(t.Output(), nil)))
	p.add(&Step{Event: admin.TraceTold, Parent: sampled})
	running, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	ended := make(chan struct{})
	go func() {
		p.Run(running)
		close(ended)
	}()
	select {
	case facts := <-got:
		if want := "gzip key=traces other= service.name=chat service.instance.id=n1 region=eu,1"; facts != want {
			t.Errorf("the request has %q, want %q", facts, want)
		}
	case <-ended:
		t.Error("no request")
	}
	stop()
	<-ended
}
