package textfile

import (
	"encoding"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
)

// UnmarshalJSON reads JSON that people write into v. Names match in any case. Unlike encoding/json, it
// refuses a duplicate name and half a surrogate pair, and its errors name no Go types.
func UnmarshalJSON(text []byte, v any, options ...json.Options) error {
	return JSONError(json.Unmarshal(text, v, json.MatchCaseInsensitiveNames(true), json.JoinOptions(options...)))
}

// MarshalJSON is Marshal of encoding/json, but refuses the text in which that would replace bytes by U+FFFD.
func MarshalJSON(v any, options ...json.Options) ([]byte, error) {
	b, err := json.Marshal(v, jsonv1.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(false), json.JoinOptions(options...))
	if e, ok := errors.AsType[*jsonv1.MarshalerError](err); ok { // its text names a Go type
		err = JSONError(e.Err)
	}
	return b, err
}

// JSONError rewrites an error of the JSON library for users, and returns any other error as it is.
func JSONError(err error) error {
	for _, invalid := range []error{errUTF8, errUTF16, errNUL} { // from NewReader
		if errors.Is(err, invalid) {
			return invalid
		}
	}
	if e, ok := errors.AsType[TooLargeError](err); ok {
		return e
	}
	if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		switch {
		case errors.Is(e, jsontext.ErrDuplicateName):
			return fmt.Errorf("%.64q is given twice", e.JSONPointer.LastToken())
		case errors.Is(e, io.ErrUnexpectedEOF):
			return errors.New("the JSON is incomplete")
		}
		return fmt.Errorf("%snot valid JSON: %w", fieldAt(e.JSONPointer), e.Err)
	}
	e, ok := errors.AsType[*json.SemanticError](err)
	switch {
	case !ok:
		return err
	case errors.Is(e, json.ErrUnknownName):
		return fmt.Errorf("unknown field %.64q", e.JSONPointer.LastToken())
	case reflect.PointerTo(e.GoType).Implements(reflect.TypeFor[json.Unmarshaler]()):
		return fmt.Errorf("%s%w", fieldAt(e.JSONPointer), e.Err)
	case reflect.PointerTo(e.GoType).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		if e.JSONKind == '"' {
			return fmt.Errorf("%s%w", fieldAt(e.JSONPointer), e.Err)
		}
		return fmt.Errorf("%swant text", fieldAt(e.JSONPointer))
	}
	return fmt.Errorf("%swant %s", fieldAt(e.JSONPointer), valueFor(e.GoType))
}

// fieldAt returns the start of an error about a field, or "" for the whole value.
func fieldAt(p jsontext.Pointer) string {
	if p == "" {
		return ""
	}
	return fmt.Sprintf("field %.80q: ", strings.TrimPrefix(string(p), "/"))
}

// valueFor names the JSON value that fits a type.
func valueFor(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "text"
	case reflect.Struct, reflect.Map:
		return "an object"
	case reflect.Slice, reflect.Array:
		return "a list"
	}
	return "a whole number in range"
}
