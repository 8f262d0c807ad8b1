package backups

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	sse "github.com/minio/minio-go/v7/pkg/encrypt"

	"imroute/cli/kit"
	"imroute/node/textfile"
)

// env returns the first of these variables that has a value. One from a file often ends in a newline.
func (o Options) env(names ...string) (value string) {
	for _, name := range names {
		value = cmp.Or(value, textfile.Secret(o.Env(name)))
	}
	return value
}

var addressings = map[string]minio.BucketLookupType{
	"": minio.BucketLookupAuto, "auto": minio.BucketLookupAuto, "path": minio.BucketLookupPath, "host": minio.BucketLookupDNS,
}

// connect makes the client. It sends no request.
func (b *bucket) connect(o Options) error {
	given := cmp.Or(o.Endpoint, o.env("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"))
	endpoint, err := parseEndpoint(cmp.Or(given, "s3.amazonaws.com"))
	if err != nil {
		return err
	}
	lookup, known := addressings[o.Addressing]
	switch {
	case !known:
		return fmt.Errorf("the S3 addressing is %q: want auto, path or host", o.Addressing)
	case lookup == minio.BucketLookupDNS && net.ParseIP(endpoint.Hostname()) != nil:
		return errors.New("the S3 addressing host needs an endpoint with a name, not an IP address")
	}
	if b.encryption, err = parseEncryption(o.Encryption); err != nil {
		return err
	}
	if b.credentials, err = o.credentials(endpoint); err != nil {
		return err
	}
	if b.transport, err = newTransport(o.env("AWS_CA_BUNDLE")); err != nil {
		return err
	}
	b.client, err = minio.New(endpoint.Host, &minio.Options{
		Creds:        credentials.New(b.credentials),
		Secure:       endpoint.Scheme == "https",
		Region:       o.env("AWS_REGION", "AWS_DEFAULT_REGION"),
		Transport:    b.transport,
		BucketLookup: lookup,
	})
	if err == nil && given != "" {
		b.keepEndpoint(endpoint)
	}
	return err
}

// keepEndpoint stops the client from replacing one of Amazon's hosts by its dual-stack twin, which a private
// network may not reach, and from dropping its port.
func (b *bucket) keepEndpoint(endpoint *url.URL) {
	b.client.SetS3EnableDualstack(strings.Contains(endpoint.Host, "dualstack"))
	if port := endpoint.Port(); port != "" && port != "443" && !strings.Contains(b.name, ".") {
		b.client.SetS3TransferAccelerate(endpoint.Host) // the only way to give it a host; other providers ignore it
	}
}

// parseEncryption reads the value of the header x-amz-server-side-encryption, with an optional key.
func parseEncryption(text string) (sse.ServerSide, error) {
	switch key, hasKey := strings.CutPrefix(text, "aws:kms:"); {
	case text == "":
		return nil, nil
	case strings.EqualFold(text, "AES256"):
		return sse.NewSSE(), nil
	case text == "aws:kms":
		return sse.NewSSEKMS("", nil)
	case hasKey && key != "":
		return sse.NewSSEKMS(key, nil)
	}
	return nil, errors.New("the S3 encryption must be AES256, aws:kms or aws:kms:KEY")
}

func parseEndpoint(text string) (*url.URL, error) {
	if text = strings.TrimSpace(text); !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(strings.TrimRight(text, "/"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.Path+u.RawQuery != "" {
		return nil, errors.New("the S3 endpoint must be https://HOST[:PORT] or http://HOST[:PORT], " +
			"without credentials or a path")
	}
	return u, nil
}

func newTransport(caFile string) (*http.Transport, error) {
	transport, err := minio.DefaultTransport(true)
	if err != nil {
		return nil, err
	}
	dial := transport.DialContext
	transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return idleConn{conn}, nil
	}
	if caFile == "" {
		return transport, nil
	}
	authorities, err := kit.ReadFile(caFile)
	if err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
	}
	transport.TLSClientConfig.RootCAs = x509.NewCertPool()
	if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(authorities) {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %s has no certificate in PEM form", caFile)
	}
	return transport, nil
}

const idleTimeout = 90 * time.Second

// idleConn fails when nothing has moved in either direction for idleTimeout.
type idleConn struct{ net.Conn }

func (c idleConn) Read(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(idleTimeout))
	return c.Conn.Read(p)
}

func (c idleConn) Write(p []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(idleTimeout))
	return c.Conn.Write(p)
}
