package server

import (
	"bufio"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"unicode/utf8"
)

// JSON takes up to six bytes for each byte of a payload, and its encoder holds a whole string at once.
// So the long texts of a page are escaped piece by piece, while the answer is written.

const (
	longText  = 128      // bytes from which on a text is escaped late
	textPiece = 16 << 10 // bytes that are escaped at once
)

// encoded is an answer in JSON. Each of its long texts has a placeholder of one byte.
type encoded struct {
	json  []byte
	texts []lateText
}

type lateText struct {
	at   int // of the placeholder
	text string
}

// encodePage is encode for an answer that may have long texts. v must not have maps with long keys.
func encodePage(v any) (e encoded, err error) {
	leaveOut := json.MarshalToFunc(func(enc *jsontext.Encoder, text string) error {
		if len(text) < longText || !utf8.ValidString(text) {
			return errors.ErrUnsupported
		}
		err := enc.WriteToken(jsontext.String("-"))
		e.texts = append(e.texts, lateText{int(enc.OutputOffset()) - len(`-"`), text})
		return err
	})
	raw, err := json.Marshal(v, json.Deterministic(true), json.WithMarshalers(leaveOut))
	e.json = append(raw, '\n')
	return e, err
}

// size returns the bytes of memory that e holds.
func (e encoded) size() int {
	size := cap(e.json)
	for _, t := range e.texts {
		size += len(t.text)
	}
	return size
}

// writeTo stops at the first error. A caller that is gone needs no answer.
func (e encoded) writeTo(to io.Writer) {
	if len(e.texts) == 0 {
		_, _ = to.Write(e.json)
		return
	}
	w, written := bufio.NewWriterSize(to, 2*textPiece), 0
	var quoted []byte
	for _, t := range e.texts {
		_, _ = w.Write(e.json[written:t.at]) // w keeps its error
		written = t.at + 1
		for rest := t.text; rest != ""; {
			n := min(len(rest), textPiece)
			for n < len(rest) && !utf8.RuneStart(rest[n]) {
				n--
			}
			quoted, _ = jsontext.AppendQuote(quoted[:0], rest[:n]) // the text is valid
			if _, err := w.Write(quoted[1 : len(quoted)-1]); err != nil {
				return
			}
			rest = rest[n:]
		}
	}
	_, _ = w.Write(e.json[written:])
	_ = w.Flush()
}

// renewEvery is how many bytes of an answer a caller must read within WriteTimeout. A slower one would
// hold the room of its page for too long.
const renewEvery = 1 << 20

// renewing is a writer that gets more time as it makes progress.
type renewing struct {
	w       io.Writer
	renew   func()
	written int // since the last renewal
}

func (r *renewing) Write(b []byte) (int, error) {
	if r.written >= renewEvery {
		r.written = 0
		r.renew()
	}
	r.written += len(b)
	return r.w.Write(b)
}
