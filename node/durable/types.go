package durable

import (
	"cmp"
	"encoding"
	"encoding/json/v2"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// This file refuses the types of which JSON would lose a part without an error.

var (
	marshalers   = []reflect.Type{reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.MarshalerTo](), reflect.TypeFor[encoding.TextMarshaler]()}
	unmarshalers = []reflect.Type{
		reflect.TypeFor[json.Unmarshaler](), reflect.TypeFor[json.UnmarshalerFrom](), reflect.TypeFor[encoding.TextUnmarshaler](),
	}
)

func implementsOne(t reflect.Type, interfaces []reflect.Type) bool {
	return t.Kind() != reflect.Interface && slices.ContainsFunc(interfaces, func(i reflect.Type) bool {
		return t.Implements(i) || reflect.PointerTo(t).Implements(i)
	})
}

// checkType returns why a value would not come back from JSON as it was, or nil. path names the value.
func checkType(t reflect.Type, path string) error { return typeCheck{}.check(t, path) }

// typeCheck has the types that have been visited, because a type may contain itself.
type typeCheck map[reflect.Type]bool

func (visited typeCheck) check(t reflect.Type, path string) error {
	if visited[t] {
		return nil
	}
	visited[t] = true
	if t.Kind() != reflect.Pointer && implementsOne(t, marshalers) {
		return checkOwnForm(t, path)
	}
	switch t.Kind() {
	case reflect.Map:
		return cmp.Or(checkKey(t.Key(), path), visited.check(t.Elem(), path))
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return visited.check(t.Elem(), path)
	case reflect.Struct:
		return visited.checkFields(t, path, map[string]bool{})
	case reflect.Interface:
		return fmt.Errorf("%s is the interface %s, whose values would come back from JSON with other types: use a concrete type, or jsontext.Value", path, t)
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return fmt.Errorf("%s is a %s, which JSON cannot store", path, t)
	default:
		return nil
	}
}

func checkKey(t reflect.Type, path string) error {
	if t.Kind() != reflect.Pointer && implementsOne(t, marshalers) {
		return checkOwnForm(t, path)
	}
	if zero := reflect.Zero(t); zero.CanInt() || zero.CanUint() || zero.CanFloat() || t.Kind() == reflect.String {
		return nil
	}
	return fmt.Errorf("JSON cannot store the keys of %s: use strings or numbers, or give %s MarshalText and UnmarshalText", path, t)
}

// checkOwnForm checks a type that encodes itself.
func checkOwnForm(t reflect.Type, path string) error {
	if !implementsOne(t, unmarshalers) {
		return fmt.Errorf("%s has a method that encodes it, and none that decodes it", path)
	}
	if t.Kind() != reflect.Struct || t.NumField() < 2 {
		return nil
	}
	for f := range t.Fields() {
		if f.Anonymous && implementsOne(f.Type, marshalers) {
			return fmt.Errorf("%s embeds %s, whose method would encode it without its other fields: give that field a name", path, f.Type)
		}
	}
	return nil
}

// checkFields also takes those of embedded structs. names has the members of the object so far, as they are matched.
func (visited typeCheck) checkFields(t reflect.Type, path string, names map[string]bool) (err error) {
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		inner, member := f.Type, folded(cmp.Or(name, f.Name))
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		switch field := path + "." + f.Name; {
		case f.Name == "_":
		case f.Anonymous && name == "" && inner.Kind() == reflect.Struct && inner != t:
			err = visited.checkFields(inner, field, names)
		case !f.IsExported() || f.Tag.Get("json") == "-":
			err = fmt.Errorf("JSON would skip the field %s, so it would be lost: export it, or keep it outside the type", field)
		case names[member]:
			err = fmt.Errorf("the field %s has the same name in JSON as another one: give it a tag with a name of its own", field)
		default:
			names[member] = true
			err = visited.check(f.Type, field)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
