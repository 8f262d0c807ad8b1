package textfile

import (
	"io"

	"github.com/dustin/go-humanize"
)

// ItemReader bounds each item of a stream, such as a line or a JSON value, for a parser that would buffer an item
// of any size. The parser's caller calls Next before each item.
//
// An item within the limit is never refused. The limit counts what the parser reads after Next, so a larger item may
// pass if the parser has read ahead.
type ItemReader struct {
	r           io.Reader
	limit, left int
}

// NewItemReader takes the limit in bytes.
func NewItemReader(r io.Reader, limit int) *ItemReader {
	return &ItemReader{r: r, limit: limit, left: limit}
}

// Next begins the next item.
func (r *ItemReader) Next() { r.left = r.limit }

// Read returns a TooLargeError once the item has used up the limit.
func (r *ItemReader) Read(p []byte) (int, error) {
	if r.left < 0 {
		return 0, TooLargeError{r.limit}
	}
	n, err := r.r.Read(p[:min(len(p), r.left+1)]) // a parser may need one more byte to see an item's end
	r.left -= n
	return n, err
}

// TooLargeError is about one item of a stream.
type TooLargeError struct{ Limit int }

func (e TooLargeError) Error() string { return "it is larger than " + humanize.IBytes(uint64(e.Limit)) }
