package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/minio/minio-go/v7"
)

// A download gives up after this many broken connections in a row that brought no new byte.
const (
	maxBreaks  = 5
	breakPause = 100 * time.Millisecond // doubles with each of them
)

var errReplaced = errors.New("the object was replaced during the download")

// download reads an object, and continues where a connection has broken. Close may be called during a Read.
type download struct {
	bucket *bucket
	name   string
	ctx    context.Context
	cancel context.CancelFunc

	object minio.ObjectInfo // as the first answer described it
	body   io.ReadCloser    // nil: the connection has broken
	offset int64
	breaks int
	err    error // ends all further reads
}

func (b *bucket) Get(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	d := &download{bucket: b, name: name}
	d.ctx, d.cancel = context.WithCancel(ctx)
	var err error
	if d.body, d.object, _, err = (minio.Core{Client: b.client}).GetObject(d.ctx, b.name, b.prefix+name, minio.GetObjectOptions{}); err != nil {
		d.cancel()
		return nil, 0, b.explain(name, err)
	}
	return d, d.object.Size, nil
}

// Close ends the request, and with it the body.
func (d *download) Close() error {
	d.cancel()
	return nil
}

func (d *download) Read(p []byte) (n int, _ error) {
	for n == 0 && d.err == nil && len(p) > 0 {
		var err error
		if d.body == nil {
			err = d.resume()
		}
		if err == nil {
			n, err = d.body.Read(p)
		}
		if d.offset += int64(n); n > 0 {
			d.breaks = 0
		}
		if err != nil {
			d.err = d.ended(err)
		}
	}
	return n, d.err
}

// ended returns the end of the download for the end of a connection, or nil if another one should follow.
func (d *download) ended(err error) error {
	if d.body != nil {
		_ = d.body.Close()
		d.body = nil
	}
	if d.offset == d.object.Size || err == io.EOF && d.object.Size < 0 {
		return io.EOF
	}
	if d.breaks++; d.breaks <= maxBreaks && d.ctx.Err() == nil && !errors.Is(err, errReplaced) {
		return nil
	}
	// The cause is not wrapped, because readers take io.ErrUnexpectedEOF for the end of a short file.
	return fmt.Errorf("the download broke off after %d bytes: %v", d.offset, d.bucket.explain(d.name, err))
}

func (d *download) resume() error {
	select {
	case <-time.After(breakPause << (d.breaks - 1)):
	case <-d.ctx.Done():
		return context.Cause(d.ctx)
	}
	var rest minio.GetObjectOptions
	rest.Set("Range", fmt.Sprintf("bytes=%d-", d.offset))
	body, object, header, err := minio.Core{Client: d.bucket.client}.GetObject(d.ctx, d.bucket.name, d.bucket.prefix+d.name, rest)
	if err != nil {
		return err
	}
	d.body = body
	if object.ETag != d.object.ETag {
		return errReplaced
	}
	if header.Get("Content-Range") == "" { // the server sends the whole object again
		_, err = io.CopyN(io.Discard, body, d.offset)
	}
	return err
}
