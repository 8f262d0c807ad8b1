package trace

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"imroute/node/internal/base/backoff"
	"imroute/node/internal/base/clock"
	"imroute/node/internal/base/reload"
	"imroute/node/textfile"
)

const (
	defaultTimeout = 10 * time.Second // of one request
	firstPause     = 500 * time.Millisecond
	longestPause   = 15 * time.Second
	retryFor       = time.Minute // after that, the spans are dropped
)

// exporter sends spans by OTLP over HTTP.
type exporter struct {
	cfg    Export
	client *http.Client
	sleep  func(context.Context, time.Duration) bool
}

func newExporter(cfg Export) (*exporter, error) {
	if u, err := url.Parse(cfg.URL); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, errors.New("OTEL_EXPORTER_OTLP_ENDPOINT: want a URL such as http://HOST:4318") // the value may have a password
	}
	secure, err := cfg.tlsConfig()
	if err != nil {
		return nil, err
	}
	client := &http.Client{
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: secure, IdleConnTimeout: time.Minute},
		Timeout:   cmp.Or(cfg.timeout, defaultTimeout),
	}
	return &exporter{cfg: cfg, client: client, sleep: clock.Sleep}, nil
}

// CertificateFiles returns the paths of the exporter's certificates by their variable. A path may be empty.
func (e *Export) CertificateFiles() map[string]string {
	return map[string]string{
		"OTEL_EXPORTER_OTLP_CERTIFICATE":        e.caFile,
		"OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE": e.certFile,
	}
}

// maxPEM bounds a file of certificates or keys in bytes.
const maxPEM = 1 << 20

func (e *Export) tlsConfig() (*tls.Config, error) {
	secure := &tls.Config{MinVersion: tls.VersionTLS12}
	if e.caFile != "" {
		pem, err := textfile.Read(e.caFile, maxPEM)
		if err != nil {
			return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_CERTIFICATE: %w", err)
		}
		secure.RootCAs = x509.NewCertPool()
		if !secure.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("OTEL_EXPORTER_OTLP_CERTIFICATE: %s has no certificate in PEM", e.caFile)
		}
	}
	if e.certFile != "" || e.keyFile != "" {
		files := reload.New(slog.New(slog.DiscardHandler)) // a client's certificate needs no name of a host
		own, err := files.Certificate("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and _CLIENT_KEY", e.certFile, e.keyFile)
		if err != nil {
			return nil, err
		}
		pair, _ := own.GetCertificate(nil) // never fails
		secure.Certificates = []tls.Certificate{*pair}
	}
	return secure, nil
}

// send delivers one request, and repeats it after transient errors with growing pauses. When running
// ends, one last attempt follows at once. When ctx ends, it gives up.
func (e *exporter) send(ctx, running context.Context, data *tracepb.TracesData) error {
	body, err := e.encode(data)
	if err != nil {
		return err
	}
	deadline := clock.Now() + retryFor
	pauses := backoff.Policy{First: firstPause, Max: longestPause, Jitter: backoff.Below}
	for try := 0; ; try++ {
		last := running.Err() != nil
		err := e.post(ctx, body)
		again, ok := errors.AsType[*transient](err)
		if !ok || last {
			return err
		}
		wait := max(again.after, pauses.Pause(try))
		if wait > deadline-clock.Now() {
			return err
		}
		e.sleep(running, wait)
	}
}

func (e *exporter) encode(data *tracepb.TracesData) ([]byte, error) {
	body, err := proto.Marshal(data)
	if err != nil || !e.cfg.gzip {
		return body, err
	}
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err = w.Write(body)
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}

// transient is an error after which OTLP asks for a retry.
type transient struct {
	error
	after time.Duration // what the receiver asked for with Retry-After
}

func (e *exporter) post(ctx context.Context, body []byte) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, e.cfg.URL, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("User-Agent", "imroute-OTLP-exporter")
	maps.Copy(r.Header, e.cfg.Headers)
	r.Header.Set("Content-Type", "application/x-protobuf")
	if e.cfg.gzip {
		r.Header.Set("Content-Encoding", "gzip")
	}
	resp, err := e.client.Do(r)
	if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
		return err
	}
	if err != nil {
		return &transient{error: err}
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, 64<<10) // so that the connection can be used again
	if resp.StatusCode/100 == 2 {
		return nil
	}
	err = fmt.Errorf("the receiver answers %s", resp.Status)
	switch resp.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return &transient{error: err, after: retryAfter(resp.Header.Get("Retry-After"))}
	}
	return err
}

// retryAfter reads a number of seconds or a date. It returns 0 for anything else.
func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil {
		return time.Until(at)
	}
	return 0
}
