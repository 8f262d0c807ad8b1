package server

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"imroute/node/admin"
)

// Many JSON libraries write null for a field that was not set, so null must change nothing. The type
// admin.JSON keeps it, and node/internal/test/e2e/openapitest checks what each route then does.
func TestNullIsAnAbsentField(t *testing.T) {
	var keepNull []string
	seen := map[reflect.Type]bool{}
	var check func(object reflect.Type)
	check = func(object reflect.Type) {
		for object.Kind() == reflect.Pointer || object.Kind() == reflect.Slice {
			object = object.Elem()
		}
		if object.Kind() != reflect.Struct || seen[object] {
			return
		}
		seen[object] = true
		for f := range object.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name == "" {
				continue
			}
			check(f.Type)
			got := reflect.New(object)
			err := decodeBody(fmt.Appendf(nil, `{%q:null}`, name), got.Interface())
			if f.Type == reflect.TypeFor[admin.JSON]() {
				keepNull = append(keepNull, object.Name()+"."+name)
			} else if err != nil || !got.Elem().IsZero() {
				t.Errorf("%s with null for %s: %+v, %v", object.Name(), name, got.Elem(), err)
			}
		}
	}
	for _, rt := range table() {
		if rt.in != nil {
			check(rt.in)
		}
	}
	slices.Sort(keepNull)
	if want := "[AppendRequest.data DataRequest.data GroupChange.data SendRequest.data]"; fmt.Sprint(keepNull) != want {
		t.Errorf("null reaches the handlers of %v, want %s: decide what it means there, and test it", keepNull, want)
	}
}
