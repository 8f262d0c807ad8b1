package durable

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"slices"
)

// This file compares a stored value with the known one, which is what this build encodes after it has read the stored one.

// difference has the members that only one of the two has in an object.
type difference struct {
	path    string
	unknown map[string]jsontext.Value // only the stored value has these
	missing map[string]jsontext.Value // only the known one; a field with omitzero is never among them
}

// differences returns one for each object with unknown members, at any depth. Both values must be valid.
func differences(stored, known jsontext.Value, path string) (found []difference) {
	switch {
	case stored.Kind() != known.Kind():
	case stored.Kind() == '{':
		objects, _ := parse[map[string]jsontext.Value](stored, known)
		d, knownNames := difference{path, map[string]jsontext.Value{}, maps.Clone(objects[1])}, namesIn(objects[1])
		for name, value := range objects[0] {
			if _, isExact := objects[1][name]; !isExact {
				name = cmp.Or(knownNames[folded(name)], name)
			}
			if was, isKnown := objects[1][name]; isKnown {
				delete(d.missing, name)
				found = append(found, differences(value, was, path+"/"+name)...)
			} else {
				d.unknown[name] = value
			}
		}
		if len(d.unknown) > 0 {
			found = append(found, d)
		}
	case stored.Kind() == '[':
		arrays, _ := parse[[]jsontext.Value](stored, known)
		for i := range min(len(arrays[0]), len(arrays[1])) {
			found = append(found, differences(arrays[0][i], arrays[1][i], fmt.Sprint(path, "/", i))...)
		}
	}
	return found
}

// checkNotRenamed refuses an object that lacks a field of this build, and has an unknown member that could be its value. A build
// that only adds fields, or only removes some, never causes both.
func checkNotRenamed(stored, known jsontext.Value) error {
	for _, d := range differences(stored, known, "") {
		for _, field := range slices.Sorted(maps.Keys(d.missing)) {
			for _, former := range slices.Sorted(maps.Keys(d.unknown)) {
				if couldReplace(d.unknown[former], d.missing[field]) {
					return fmt.Errorf("it has %q, which this build lacks, and lacks %q. If that field was renamed, tag it `json:%q`. "+
						"If it is new, tag it `json:\",omitzero\"`", d.path+"/"+former, d.path+"/"+field, former)
				}
			}
		}
	}
	return nil
}

// couldReplace reports whether a value could be that of a field, given the field's zero value.
func couldReplace(value, zero jsontext.Value) bool {
	kind := value.Kind()
	return kind != 'n' && (kind == zero.Kind() || zero.Kind() == 'n' || kind == 't' && zero.Kind() == 'f')
}
