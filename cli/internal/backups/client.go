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
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"imroute/cli/kit"
)

// env returns the first of these variables that has a value. One from a file often ends in a newline.
func (o Options) env(names ...string) (value string) {
	for _, name := range names {
		value = cmp.Or(value, strings.TrimSpace(o.Env(name)))
	}
	return value
}

func newClient(o Options) (*minio.Client, *http.Transport, error) {
	endpoint, err := parseEndpoint(cmp.Or(o.Endpoint, o.env("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"), "s3.amazonaws.com"))
	if err != nil {
		return nil, nil, err
	}
	providers, err := o.credentialProviders(endpoint)
	if err != nil {
		return nil, nil, err
	}
	transport, err := newTransport(o.env("AWS_CA_BUNDLE"))
	if err != nil {
		return nil, nil, err
	}
	client, err := minio.New(endpoint.Host, &minio.Options{
		Creds:     credentials.NewChainCredentials(providers),
		Secure:    endpoint.Scheme == "https",
		Region:    o.env("AWS_REGION", "AWS_DEFAULT_REGION"),
		Transport: transport,
	})
	return client, transport, err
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

// credentialProviders follows the order of Amazon's tools. The machine's role is for Amazon's servers only.
func (o Options) credentialProviders(endpoint *url.URL) ([]credentials.Provider, error) {
	given := credentials.Value{
		AccessKeyID:     o.env("AWS_ACCESS_KEY_ID"),
		SecretAccessKey: o.env("AWS_SECRET_ACCESS_KEY"),
		SessionToken:    o.env("AWS_SESSION_TOKEN"),
		SignerType:      credentials.SignatureV4,
	}
	if (given.AccessKeyID == "") != (given.SecretAccessKey == "") {
		return nil, errors.New("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither")
	}
	if given.AccessKeyID != "" {
		return []credentials.Provider{&credentials.Static{Value: given}}, nil
	}
	providers := []credentials.Provider{&credentials.FileAWSCredentials{}}
	role := o.env("AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI")
	mayAsk := role != "" || !strings.EqualFold(o.env("AWS_EC2_METADATA_DISABLED"), "true")
	if mayAsk && s3utils.IsAmazonEndpoint(*endpoint) {
		providers = append(providers, &credentials.IAM{Client: &http.Client{Timeout: 10 * time.Second}})
	}
	return providers, nil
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
