package wire

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// EachMember calls f for each member of a JSON object, in the order of their names. EachMember
// stops at the first error of f and returns that error. f may keep value.
//
// A duplicate name is an error. encoding/json takes the last of two equal names, and "Sub" for
// "sub". Two programs could then read different values from one object.
func EachMember(b []byte, f func(name string, value json.RawMessage) error) error {
	var members map[string]json.RawMessage
	err := jsonv2.Unmarshal(b, &members)
	wrong, malformed := errors.AsType[*jsontext.SyntacticError](err)
	switch {
	case len(bytes.TrimSpace(b)) == 0:
		return errors.New("it is empty: want a JSON object")
	case errors.Is(err, jsontext.ErrDuplicateName):
		return fmt.Errorf("%.64q is given twice", wrong.JSONPointer.LastToken())
	case malformed:
		return fmt.Errorf("it is not JSON: %w", wrong.Err)
	case err != nil || members == nil:
		return errors.New("it is not a JSON object")
	}
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if err := f(name, members[name]); err != nil {
			return err
		}
	}
	return nil
}

// Strings reads a JSON list of strings. Null is an error, as the list and as an element.
func Strings(value json.RawMessage) ([]string, error) {
	var list []*string
	if jsonv2.Unmarshal(value, &list) != nil {
		return nil, errors.New("want a list of strings")
	}
	if list == nil {
		return nil, errors.New("null is no list")
	}
	out := make([]string, 0, len(list))
	for _, s := range list {
		if s == nil {
			return nil, errors.New("null is no string")
		}
		out = append(out, *s)
	}
	return out, nil
}
