package server

import (
	"strconv"
	"strings"

	"imroute/node/admin"
)

// idempotencyKey returns the key of a message or a request. It may come in the body's field, in a header, or in both.
func (r *request) idempotencyKey(field string) (string, error) {
	values := r.Header.Values(admin.IdempotencyKeyHeader)
	if len(values) == 0 {
		return field, nil
	}
	switch key := unquoted(values[0]); {
	case len(values) > 1 || key == "":
		return "", badRequest("header %s is %.160q: want one key that is not empty", admin.IdempotencyKeyHeader, strings.Join(values, ", "))
	case field != "" && field != key:
		return "", badRequest(`header %s is %.80q, and field "key" is %.80q`, admin.IdempotencyKeyHeader, key, field).
			WithHint("give the key in one place, or the same key in both")
	default:
		return key, nil
	}
}

// unquoted removes the quotes that the IETF's draft puts around the header's value. Most clients send none.
func unquoted(value string) string {
	if text, err := strconv.Unquote(value); err == nil && value[0] == '"' {
		return text
	}
	return value
}

// refuseIdempotencyKey is for a route that sends without a key. A caller who gives one would take its retries for safe.
func (r *request) refuseIdempotencyKey(remedy string) error {
	if len(r.Header.Values(admin.IdempotencyKeyHeader)) == 0 {
		return nil
	}
	return badRequest("this call takes no header %s", admin.IdempotencyKeyHeader).WithHint("%s", remedy)
}
