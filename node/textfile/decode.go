// Package textfile is not for users. It turns the bytes of files, streams and request bodies into text.
//
// Text is UTF-8, or UTF-16 with a byte order mark. The package guesses no encoding and replaces no
// character: anything else is an error. No error quotes the text, which may be a secret.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Mark is the byte order mark.
const Mark = "\uFEFF"

var (
	errUTF8  = errors.New("the text is not valid UTF-8: save it as UTF-8")
	errUTF16 = errors.New("the text is not valid UTF-16: save it as UTF-8")
	errNUL   = errors.New("the text has a NUL character, as UTF-16 without a byte order mark does: save it as UTF-8")
)

// joinedMarks matches the marks of files that were joined, such as a chain of certificates.
var joinedMarks = regexp.MustCompile("(?m)^" + Mark + "+")

// Decode returns the content of a text file as UTF-8, without byte order marks at the start of its
// lines. The result may share memory with b. An error begins with the number of the line.
func Decode(b []byte) ([]byte, error) {
	text, err := decodeAll(&decoder{}, b)
	if bytes.Contains(text, []byte(Mark)) {
		text = joinedMarks.ReplaceAll(text, nil)
	}
	return text, err
}

// DecodeMarked is Decode for input whose bytes need not be UTF-8, such as an MQTT password, or that a
// parser validates next. It converts only what begins with a byte order mark, and refuses NUL.
func DecodeMarked(b []byte) ([]byte, error) { return decodeAll(&decoder{anyBytes: true}, b) }

// NewReader returns the text of a stream as UTF-8. The reader returns the valid text before an error.
func NewReader(r io.Reader) io.Reader { return transform.NewReader(r, &decoder{}) }

func decodeAll(d *decoder, b []byte) ([]byte, error) {
	if utf8.Valid(b) && bytes.IndexByte(b, 0) < 0 && !bytes.HasPrefix(b, []byte(Mark)) {
		return b, nil // most input needs no copy
	}
	text, _, err := transform.Bytes(d, b)
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", bytes.Count(text, []byte("\n"))+1, err)
	}
	return text, nil
}

// decoder is unicode.BOMOverride with errors for invalid text.
type decoder struct {
	anyBytes bool

	chain transform.Transformer
}

func (d *decoder) Reset() {
	d.chain = &lossless{Transformer: unicode.BOMOverride(transform.Nop)}
	if !d.anyBytes {
		d.chain = transform.Chain(d.chain, encoding.UTF8Validator)
	}
}

func (d *decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = d.chain.Transform(dst, src, atEOF)
	if i := bytes.IndexByte(dst[:nDst], 0); i >= 0 {
		return i, nSrc, errNUL
	}
	if errors.Is(err, encoding.ErrInvalidUTF8) {
		err = errUTF8
	}
	return nDst, nSrc, err
}

var utf16ByMark = map[string]encoding.Encoding{
	"\xff\xfe": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
	"\xfe\xff": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
}

// lossless fails where x/text has put U+FFFD in place of broken UTF-16. Valid text may have that
// character too, so the test is whether the result encodes to the same bytes.
type lossless struct {
	transform.Transformer
	begun bool
	utf16 encoding.Encoding // nil for other text
}

func (l *lossless) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = l.Transformer.Transform(dst, src, atEOF)
	if !l.begun && nSrc > 0 {
		l.begun, l.utf16 = true, utf16ByMark[string(src[:min(nSrc, 2)])]
	}
	if i := bytes.Index(dst[:nDst], []byte("\uFFFD")); i >= 0 && l.utf16 != nil {
		again, _ := l.utf16.NewEncoder().Bytes(dst[:nDst]) // UTF-16 has every character
		if nSrc%2 != 0 || !bytes.HasSuffix(src[:nSrc], again) {
			return i, nSrc, errUTF16
		}
	}
	return nDst, nSrc, err
}
