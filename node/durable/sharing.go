package durable

import (
	"fmt"
	"reflect"
)

// JSON stores a struct once for each pointer to it. The next turn would get separate values, and change only one of them.

// pointsToStructs reports whether a value of a type can have a pointer to a struct that JSON stores field by field.
func pointsToStructs(state reflect.Type) bool {
	visited := typeCheck{}
	_ = visited.check(state, "") // methodsOf reports the error
	for t := range visited {
		if t.Kind() == reflect.Pointer && hasFields(t.Elem()) {
			return true
		}
	}
	return false
}

func hasFields(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && t.Size() > 0 && !implementsOne(t, marshalers)
}

// location has the type too, because a struct has the same address as its first field.
type location struct {
	address uintptr
	of      reflect.Type
}

// sharingCheck has the structs that have been visited.
type sharingCheck map[location]bool

// check returns an error if a struct can be reached from v in two ways.
func (visited sharingCheck) check(v reflect.Value) (err error) {
	switch v.Kind() {
	case reflect.Pointer:
		return visited.check(v.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		if element := v.Type().Elem(); element.Kind() <= reflect.Float64 || element.Kind() == reflect.String {
			return nil
		}
		for _, element := range v.Seq2() {
			if err = visited.check(element); err != nil {
				break
			}
		}
	case reflect.Struct:
		return visited.checkStruct(v)
	default:
	}
	return err
}

func (visited sharingCheck) checkStruct(v reflect.Value) (err error) {
	if !hasFields(v.Type()) {
		return nil
	}
	if v.CanAddr() {
		at := location{v.Addr().Pointer(), v.Type()}
		if visited[at] {
			return fmt.Errorf("one %s is in two places, and would be stored as two values: keep a copy, or its index or key, in one of them", at.of)
		}
		visited[at] = true
	}
	for i := 0; i < v.NumField() && err == nil; i++ {
		err = visited.check(v.Field(i))
	}
	return err
}
