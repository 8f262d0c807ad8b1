package backups

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"io"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// An upload has one part in memory. S3 allows 10,000 parts, of which some remain for a wrong estimate.
const (
	minPart      = 8 << 20
	plannedParts = 9000
)

const abortTimeout = 10 * time.Second

// Put sends the parts itself, because the client's PutObject takes no stream of unknown size for Google's host.
func (b *bucket) Put(ctx context.Context, name string, content io.Reader, size int64) error {
	core, key := minio.Core{Client: b.client}, b.prefix+name
	id, err := core.NewMultipartUpload(ctx, b.name, key, minio.PutObjectOptions{ServerSideEncryption: b.encryption})
	if err != nil {
		return b.explain(name, err)
	}
	parts, err := b.putParts(ctx, key, id, content, max(minPart, size/plannedParts))
	if err == nil {
		_, err = core.CompleteMultipartUpload(ctx, b.name, key, id, parts, minio.PutObjectOptions{})
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_ = core.AbortMultipartUpload(ctx, b.name, key, id) // otherwise tidy does it
	}
	return b.explain(name, err)
}

func (b *bucket) putParts(ctx context.Context, key, id string, content io.Reader, partSize int64) (parts []minio.CompletePart, _ error) {
	var part bytes.Buffer
	part.Grow(int(partSize) + bytes.MinRead)
	for last := false; !last; {
		part.Reset()
		n, err := part.ReadFrom(io.LimitReader(content, partSize))
		if err != nil {
			return nil, err
		}
		if last = n < partSize; n == 0 && len(parts) > 0 {
			break
		}
		sum := md5.Sum(part.Bytes())
		sent, err := minio.Core{Client: b.client}.PutObjectPart(ctx, b.name, key, id, len(parts)+1, bytes.NewReader(part.Bytes()), n,
			minio.PutObjectPartOptions{
				Md5Base64:            base64.StdEncoding.EncodeToString(sum[:]),
				DisableContentSha256: s3utils.IsGoogleEndpoint(*b.client.EndpointURL()), // it knows no signed chunks
			})
		if err != nil {
			return nil, err
		}
		parts = append(parts, minio.CompletePart{PartNumber: len(parts) + 1, ETag: sent.ETag})
	}
	return parts, nil
}
