package server

import (
	"bytes"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"imroute/mesh/wire"
)

// maxItems is the most items of any list or object in a request, apart from a payload.
const maxItems = 1000

// checkCounts refuses a long list before it is decoded. An empty object takes three bytes in a
// request and fifty times as many in memory. Errors of syntax are left to the decoder.
func checkCounts(raw []byte) error {
	dec := jsontext.NewDecoder(bytes.NewBuffer(raw))
	var field string // of the request, whose value is being read
	for {
		token, err := dec.ReadToken()
		if err != nil || dec.StackDepth() == 0 {
			return nil
		}
		if kind, n := dec.StackIndex(1); kind == '{' && dec.StackDepth() == 1 && n%2 == 1 {
			field = token.String()
			if field == "payload" && dec.SkipValue() != nil {
				return nil
			}
		}
		most := int64(maxItems)
		if field == "refs" && dec.StackDepth() == 2 {
			most = wire.MaxRefs
		}
		kind, items := dec.StackIndex(dec.StackDepth())
		if kind == '{' {
			items /= 2 // names and values
		}
		if items > most {
			return badRequest("field %.40q has more than %d items", field, most)
		}
	}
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
	if strings.HasPrefix(rt.path, "/v1/messages") || rt.path == publishPath || rt.path == importPath {
		limit += escaped * maxPayload
	}
	return int64(limit)
}
