package server

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"imroute/node/admin"
	"imroute/node/textfile"
)

// decodeBody reads a request body into v, a pointer to a struct. No body counts as {}.
//
// This JSON library is stricter than encoding/json. Names are compared exactly and may occur once,
// so a proxy that checks the request sees the same values as this server. Text that is not valid
// Unicode is refused, not changed.
func decodeBody(raw []byte, v any) error {
	raw, err := textfile.DecodeMarked(raw) // the parser names the field that is not UTF-8
	if err != nil {
		return badRequest("the body is not valid JSON: %v", err)
	}
	if len(bytes.TrimSpace(raw)) == 0 {
		return nil
	}
	err = json.Unmarshal(raw, v, json.RejectUnknownMembers(true), fieldReaders)
	if e, ok := errors.AsType[*admin.Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*json.SemanticError](err); ok {
		return fieldError(e)
	}
	if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return syntaxError(e, raw)
	}
	return err
}

// fieldReaders make all checks while the body is decoded, because a further pass would parse the payload again.
var fieldReaders = json.WithUnmarshalers(json.JoinUnmarshalers(
	json.UnmarshalFromFunc(limitItems), json.UnmarshalFromFunc(readText), json.UnmarshalFromFunc(readTime),
))

// readText reads a payload that is no string as its JSON text. It also refuses an empty key, which a SendRequest
// cannot tell from none.
func readText(dec *jsontext.Decoder, to *string) error {
	if dec.StackDepth() != 1 {
		return errors.ErrUnsupported
	}
	switch field, isString := dec.StackPointer(), dec.PeekKind() == '"'; {
	case field == "/payload" && !isString:
		value, err := dec.ReadValue()
		*to = string(value)
		return err
	case field == "/key" && isString:
		token, err := dec.ReadToken()
		if err != nil {
			return err
		}
		if *to = token.String(); *to == "" {
			return badRequest(`field "key" is empty`).WithHint(`name the message, or use "keep" to store it without a key`)
		}
		return nil
	}
	return errors.ErrUnsupported
}

// readTime reads the spellings of admin.ParseTime.
func readTime(dec *jsontext.Decoder, to *time.Time) error {
	if dec.PeekKind() != '"' {
		return errors.ErrUnsupported
	}
	token, err := dec.ReadToken()
	if err != nil {
		return err
	}
	if *to, err = admin.ParseTime(token.String()); err != nil {
		return badRequest("field %q: %v", fieldName(dec.StackPointer()), err)
	}
	return nil
}

func fieldError(e *json.SemanticError) *admin.Error {
	kinds := map[jsontext.Kind]string{'{': "an object", '[': "a list", '"': "text", '0': "a number", 't': "true", 'f': "false", 'n': "null"}
	field, got := fieldName(e.JSONPointer), kinds[e.JSONKind]
	switch {
	case errors.Is(e, json.ErrUnknownName):
		return badRequest("field %q is not known here", field).WithHint("%s", known(e.GoType))
	case field == "":
		return badRequest("the body is %s: want an object", got)
	case len(e.JSONValue) > 0:
		got = string(e.JSONValue[:min(len(e.JSONValue), 40)])
	}
	return badRequest("field %q: want %s, not %s", field, fieldWants(e.GoType), got)
}

func syntaxError(e *jsontext.SyntacticError, body jsontext.Value) *admin.Error {
	text := strings.TrimPrefix(e.Error(), "jsontext: ")
	switch {
	case errors.Is(e, jsontext.ErrDuplicateName):
		return badRequest("field %q is given twice", fieldName(e.JSONPointer))
	case body.IsValid(jsontext.AllowInvalidUTF8(true)):
		return badRequest("the body is not valid Unicode: %s", text).WithHint("send binary payloads as payload_b64")
	}
	return badRequest("the body is not valid JSON: %s", text)
}

func fieldName(p jsontext.Pointer) string { return strings.Join(slices.Collect(p.Tokens()), "/") }

const noFields = "no fields are known here"

// known lists the fields of a request, or of an object in it.
func known(object reflect.Type) string {
	var names []string
	for f := range object.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names = append(names, name)
	}
	if names == nil {
		return noFields
	}
	return "known are " + strings.Join(names, ", ")
}

// fieldWants names the JSON value that fits a field. TestBodyTypes calls it for each field of each
// request.
func fieldWants(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "text"
	case reflect.Uint32:
		return "a whole number from 0 to 4294967295"
	case reflect.Uint64:
		return `a whole number in quotes, such as "412"`
	case reflect.Uint8: // a wire.Kind
		return `a name, such as "user" or "group"`
	case reflect.Struct:
		if t == reflect.TypeFor[time.Time]() {
			return `a time, such as "2024-05-01T12:00:00Z"`
		}
		return "an object"
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Struct {
			return "a list of objects"
		}
		if t.Elem().Kind() == reflect.Array {
			return `a list of pairs, such as [["name","value"]]`
		}
		return "a list of texts"
	case reflect.Array:
		return `a pair, such as ["name","value"]`
	case reflect.Pointer:
		return fieldWants(t.Elem())
	}
	return ""
}
