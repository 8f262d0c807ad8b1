package server

import (
	"encoding/json/jsontext"
	"errors"
	"strings"

	"imroute/mesh/wire"
)

// maxItems is the most items of any list in a request, apart from those in a payload or in data.
const maxItems = 1000

// limitItems precedes the decoding of each value, and refuses one item too many. An empty object takes three
// bytes in a request and fifty times as many in memory.
func limitItems(dec *jsontext.Decoder, _ any) error {
	kind, before := dec.StackIndex(dec.StackDepth())
	if kind != '[' || before != wire.MaxRefs && before != maxItems {
		return errors.ErrUnsupported
	}
	field, _, _ := strings.Cut(fieldName(dec.StackPointer()), "/")
	if before == maxItems || field == "refs" {
		return badRequest("field %.40q has more than %d items", field, before)
	}
	return errors.ErrUnsupported
}

// bodyLimit is the largest body of a route in bytes. JSON may write each byte of a payload or an id
// as six, \u0001.
func (rt *route) bodyLimit(maxPayload int) int64 {
	if rt.open {
		return 1 << 10 // callers without a token get nothing of the memory for large bodies
	}
	const escaped, otherFields = 6, 64 << 10
	const ids = maxItems * (escaped*wire.MaxClientID + len(`"", `))
	limit := otherFields + ids
	if rt.payloads {
		limit += escaped * maxPayload
	}
	return int64(limit)
}
