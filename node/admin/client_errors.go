package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

func hostOf(base string) string {
	_, host, _ := strings.Cut(base, "://")
	return host
}

// rootCause drops the wrapping that repeats the URL.
func rootCause(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err
	}
	return err
}

func isErrorBody(raw []byte) bool {
	var b struct {
		Error json.RawMessage `json:"error"`
	}
	return json.Unmarshal(raw, &b) == nil && len(b.Error) > 0 && b.Error[0] == '{'
}

// parseError never fails. An answer of another program becomes an error by its HTTP status.
func parseError(code int, raw []byte) *Error {
	var b ErrorBody
	if err := json.Unmarshal(raw, &b); err != nil || b.Error.Reason == "" {
		text := strings.TrimSpace(string(raw[:min(len(raw), 200)]))
		status := statusOfHTTP(code)
		if status == StatusNotFound { // the API itself was not found
			status = StatusInternal
		}
		e := Errorf(status, "HTTP %d %s: %q", code, http.StatusText(code), text)
		// the answer of net/http to plain text
		if strings.Contains(text, "HTTP request to an HTTPS server") {
			return e.WithHint("this address speaks TLS: write it as https://… and give its certificate authority with --ca")
		}
		if code == http.StatusRequestEntityTooLarge {
			return e.WithHint("a proxy limits the size of requests: in nginx, raise client_max_body_size")
		}
		return e.WithHint("is this the admin address of an imroute node?")
	}
	e := &Error{Code: b.Error.Code, Status: b.Error.Reason, Text: b.Error.Message, Hint: b.Error.Hint}
	if e.Status.HTTP() == 0 {
		e.Status = statusOfHTTP(code) // an unknown status of a newer node
	}
	return e
}

// notOurs is the error for an answer that is not JSON of this API.
func notOurs(base string, err error) *Error {
	why := err.Error()
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok { // its text names Go types
		why = "it has an unexpected " + e.Value
	}
	return &Error{
		Status: StatusInternal, Text: fmt.Sprintf("the answer of %s cannot be read: %s", hostOf(base), why),
		Hint: "is this the admin address of an imroute node?", Err: err,
	}
}
