package scenario

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"unicode/utf8"
)

// frame is one frame, with the fields of the JSON form. Three types are not of the protocol: "close" is the end of a
// connection, with its close code if it has one, "part" is a message that is no frame, and "large" is a frame that the
// proxy has not read.
type frame struct {
	fields fields
	raw    []byte // as it was received; nil once the fields have changed
}

func decode(text []byte) (fields, error) {
	var f fields
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return f, decoder.Decode(&f)
}

// mostRead is the size of the largest frame that the proxy reads. On a busy machine, converting a larger one takes so long
// that its recipient sees a silent node and logs in elsewhere, whereas a network would show it the first bytes at once.
const mostRead = 8 << 20

func largeFrame(raw []byte) frame {
	return frame{fields: fields{"type": "large", "bytes": len(raw)}, raw: raw}
}

func readFrame(message []byte) frame {
	if len(message) > mostRead {
		return largeFrame(message)
	}
	f, err := decode(message)
	if err != nil || f == nil {
		f = fields{"type": "part", "text": string(message)}
	}
	if encoded, ok := f["payload_b64"].(string); ok { // patterns name only "payload"
		if text, err := base64.StdEncoding.DecodeString(encoded); err == nil && utf8.Valid(text) {
			delete(f, "payload_b64")
			f["payload"] = string(text)
		}
	}
	return frame{fields: f, raw: message}
}

func (f frame) is(kind string) bool { return f.fields["type"] == kind }

func (f frame) bytes() []byte {
	if f.raw != nil {
		return f.raw
	}
	return encode(f.fields)
}

// with returns a copy that has other values in some fields. nil removes a field.
func (f frame) with(changes fields) frame {
	changed := maps.Clone(f.fields)
	maps.Copy(changed, changes)
	maps.DeleteFunc(changed, func(_ string, v any) bool { return v == nil })
	return frame{fields: changed}
}

// fault is a step "at" or "without" that is in force.
type fault struct {
	step
	fired bool
}

// fire returns the first fault that applies to f, or nil.
func fire(faults []*fault, direction string, f frame) *fault {
	i := slices.IndexFunc(faults, func(ft *fault) bool {
		return (ft.every || !ft.fired) && ft.direction == direction && f.is(ft.name) && matches(ft.fields, f.fields, fields{})
	})
	if i < 0 {
		return nil
	}
	faults[i].fired = true
	return faults[i]
}

// apply returns the frames that take the place of f. A nil fault changes nothing.
func (ft *fault) apply(f frame) []frame {
	switch {
	case ft == nil:
		return []frame{f}
	case ft.action == "set", ft.action == "unset":
		return []frame{f.with(ft.outcome)}
	case ft.action == "repeat":
		return []frame{f, f}
	}
	return nil
}
