package scenario

import (
	"encoding/json"
	"fmt"
	"strconv"
)

// fields is a JSON object: a frame, a command, an answer, an event, or a pattern for one of them.
// Its numbers are json.Number, so that 64 bits stay exact.
type fields = map[string]any

// capture is ?NAME in a pattern. It matches any value that is not empty, and saves it.
type capture string

// variable is $NAME: the value that a capture has saved.
type variable string

// matches reports whether got has all that the pattern want names, and saves the captures in vars.
// Lists must have the same length. A plain value also matches an object that has it as its text.
func matches(want, got any, vars fields) bool {
	switch want := want.(type) {
	case capture:
		if plain(got) == "" {
			return false
		}
		vars[string(want)] = got
		return true
	case fields:
		object, _ := got.(fields)
		for name, value := range want {
			if !matches(value, object[name], vars) {
				return false
			}
		}
		return true
	case []any:
		list, isList := got.([]any)
		if len(list) != len(want) || !isList && got != nil {
			return false
		}
		for i := range want {
			if !matches(want[i], list[i], vars) {
				return false
			}
		}
		return true
	}
	if object, ok := got.(fields); ok {
		got = object["text"]
	}
	return plain(want) == plain(got)
}

// plain returns a value as text, so that 7 equals "7". Absent, false and 0 are all empty.
func plain(v any) string {
	text, isText := v.(string)
	if !isText {
		text = fmt.Sprint(v)
	}
	if v == nil || v == false || text == "0" {
		return ""
	}
	return text
}

// mapValues returns a copy of v in which change has replaced everything but lists and objects.
func mapValues(v any, change func(any) any) any {
	switch v := v.(type) {
	case fields:
		object := make(fields, len(v))
		for name, value := range v {
			object[name] = mapValues(value, change)
		}
		return object
	case []any:
		list := make([]any, len(v))
		for i, value := range v {
			list[i] = mapValues(value, change)
		}
		return list
	}
	return change(v)
}

// resolve returns a copy of f with the values of its variables. The parser has checked that they exist.
func resolve(f, vars fields) fields {
	return mapValues(f, func(v any) any {
		if name, ok := v.(variable); ok {
			return vars[string(name)]
		}
		return v
	}).(fields)
}

// numbersAsText returns a copy of f with decimal strings for numbers, as drivers expect them.
func numbersAsText(f fields) fields {
	return mapValues(f, func(v any) any {
		if n, ok := v.(json.Number); ok {
			return n.String()
		}
		return v
	}).(fields)
}

// integer returns a number or a decimal string as an int, and 0 for all else.
func integer(v any) int {
	n, _ := strconv.Atoi(plain(v))
	return n
}

// objects returns the objects in a list.
func objects(v any) (found []fields) {
	list, _ := v.([]any)
	for _, item := range list {
		if object, ok := item.(fields); ok {
			found = append(found, object)
		}
	}
	return found
}

func encode(f fields) []byte {
	text, err := json.Marshal(f)
	if err != nil {
		panic(err) // fields come from JSON or from the parser
	}
	return text
}

// describe returns f as JSON for people, without empty fields and the ends of long texts.
func describe(f fields) string { return string(encode(shorten(f).(fields))) }

// described puts off describe until the value is printed.
type described fields

func (d described) String() string { return describe(d) }

func shorten(v any) any {
	const longest = 60
	switch v := v.(type) {
	case fields:
		object := fields{}
		for name, value := range v {
			if text := plain(value); text != "" && text != "[]" {
				object[name] = shorten(value)
			}
		}
		return object
	case []any:
		list := make([]any, len(v))
		for i, value := range v {
			list[i] = shorten(value)
		}
		return list
	case string:
		if len(v) > longest {
			return fmt.Sprintf("%.24s… (%d bytes)", v, len(v))
		}
	}
	return v
}
