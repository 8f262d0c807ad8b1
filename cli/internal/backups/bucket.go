package backups

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
	sse "github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

const s3Scheme = "s3://"

// IsS3 reports whether a place or a file is in S3.
func IsS3(path string) bool {
	return len(path) >= len(s3Scheme) && strings.EqualFold(path[:len(s3Scheme)], s3Scheme)
}

// bucket is a Place in S3.
type bucket struct {
	client    *minio.Client
	transport *http.Transport
	name      string
	prefix    string // empty, or ends in a slash

	credentials *credentialChain
	encryption  sse.ServerSide // nil: as the bucket says
}

func openBucket(place string, o Options) (Place, error) {
	name, prefix, err := parseS3(place)
	if err != nil {
		return nil, err
	}
	b := &bucket{name: name, prefix: prefix}
	return b, b.connect(o)
}

func parseS3(place string) (name, prefix string, err error) {
	name, prefix, _ = strings.Cut(place[len(s3Scheme):], "/")
	if strings.ContainsAny(name, ":@") || strings.Contains(prefix, "?") {
		return "", "", errors.New("want s3://BUCKET/PREFIX, without credentials, a host or parameters")
	}
	if err := s3utils.CheckValidBucketName(name); err != nil {
		return "", "", fmt.Errorf("want s3://BUCKET/PREFIX: %w", err)
	}
	if prefix = strings.Trim(prefix, "/"); prefix != "" {
		prefix += "/"
	}
	return name, prefix, nil
}

// OpenObject splits s3://BUCKET/KEY into a place and a name.
func OpenObject(path string, o Options) (_ Place, name string, _ error) {
	slash := strings.LastIndex(path, "/")
	if slash < len(s3Scheme) || slash == len(path)-1 {
		return nil, "", errors.New("the name of the backup is missing: want s3://BUCKET/PREFIX/NAME")
	}
	place, err := openBucket(path[:slash], o)
	return place, path[slash+1:], err
}

func (b *bucket) Path(name string) string { return s3Scheme + b.name + "/" + b.prefix + name }

func (b *bucket) Close() { b.transport.CloseIdleConnections() }

func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.explain(name, b.client.RemoveObject(ctx, b.name, b.prefix+name, minio.RemoveObjectOptions{}))
}

func (b *bucket) sizes(ctx context.Context, prefix string) (map[string]int64, error) {
	sizes := map[string]int64{}
	for object := range b.client.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix + prefix}) {
		if object.Err != nil {
			return nil, b.explain("", object.Err)
		}
		sizes[strings.TrimPrefix(object.Key, b.prefix)] = object.Size
	}
	return sizes, b.explain("", context.Cause(ctx))
}

func (b *bucket) tidy(ctx context.Context, prefix string) {
	core := minio.Core{Client: b.client}
	found, _ := core.ListMultipartUploads(ctx, b.name, b.prefix+prefix, "", "", "", 100)
	for _, upload := range found.Uploads {
		if strings.HasPrefix(upload.Key, b.prefix+prefix) {
			_ = core.AbortMultipartUpload(ctx, b.name, upload.Key, upload.UploadID)
		}
	}
}

var remedies = map[string]string{
	"InvalidAccessKeyId":    "check AWS_ACCESS_KEY_ID",
	"SignatureDoesNotMatch": "check AWS_SECRET_ACCESS_KEY",
	"AccessDenied":          "check that AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are set, and their permissions",
	"NoSuchBucket":          "create the bucket, or check the endpoint",
	"RequestTimeTooSkewed":  "check this machine's clock",

	"PathStyleDomainForbidden":   addressByHost,
	"SecondLevelDomainForbidden": addressByHost,
	"InvalidPathAccess":          addressByHost,
}

const addressByHost = "give --s3-addressing host, or --backup-s3-addressing host for a node"

// explain returns nil for nil.
func (b *bucket) explain(name string, err error) error {
	if err == nil {
		return nil
	}
	if why := b.credentials.lacking.Load(); why != nil && minio.ToErrorResponse(err).StatusCode == http.StatusForbidden {
		return fmt.Errorf("%s: %w (the request had no credentials: %s)", b.Path(name), err, *why)
	}
	if remedy := remedies[minio.ToErrorResponse(err).Code]; remedy != "" {
		return fmt.Errorf("%s: %w (%s)", b.Path(name), err, remedy)
	}
	return fmt.Errorf("%s: %w", b.Path(name), err)
}
