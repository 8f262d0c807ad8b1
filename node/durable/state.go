package durable

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// While two builds run side by side, the older one reads states with fields that it does not know. It must store them again.
// It finds them by encoding what it has read: whatever the stored JSON has beyond that is unknown to it.
//
// Invariant: such a member stays as long as the object that has it. If that cannot be told, the turn fails.

// storedState is a state as the store has it.
type storedState struct {
	json []byte // empty for the zero value
	// isOwn says that this build has encoded it, and that it has no unknown members. A value that has not changed then has the
	// same JSON.
	isOwn bool
}

// decodedState is the state of one turn.
type decodedState struct {
	set        *methodSet
	value      reflect.Value // a pointer
	stored     storedState
	known      []byte // the JSON of value before the turn
	hasUnknown bool
}

func (set *methodSet) decode(stored storedState) (s decodedState, err error) {
	s = decodedState{set: set, value: reflect.New(set.state), stored: stored, known: stored.json}
	if len(stored.json) == 0 {
		s.known = set.zero
	} else if err = json.Unmarshal(stored.json, s.value.Interface(), strict); errors.Is(err, json.ErrUnknownName) {
		s.value, s.hasUnknown = reflect.New(set.state), true
		err = json.Unmarshal(stored.json, s.value.Interface(), lenient)
	}
	if makeMaps(s.value.Elem()); err == nil && len(stored.json) > 0 && !stored.isOwn {
		s.known, err = json.Marshal(s.value.Interface(), lenient)
	}
	if err == nil && s.hasUnknown {
		err = checkNotRenamed(stored.json, s.known)
	}
	if err != nil {
		return s, fmt.Errorf("the stored state does not fit this build of %s: %w", set.state, err)
	}
	return s, nil
}

// makeMaps replaces the nil maps among the fields of a struct. Otherwise the first turn that sets a key would panic.
func makeMaps(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Map && v.IsNil() && v.CanSet():
		v.Set(reflect.MakeMap(v.Type()))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			makeMaps(v.Field(i))
		}
	}
}

// encode returns what the store should have.
func (s *decodedState) encode() (storedState, error) {
	state, err := json.Marshal(s.value.Interface(), lenient)
	if err == nil && s.set.mayShare {
		err = sharingCheck{}.check(s.value)
	}
	switch {
	case err != nil:
		return storedState{}, fmt.Errorf("the new state: %w", err)
	case bytes.Equal(state, s.known):
		return storedState{s.stored.json, bytes.Equal(state, s.stored.json)}, nil
	case s.hasUnknown:
		state, err = withUnknown(s.stored.json, s.known, state, "")
		return storedState{json: state}, err
	case bytes.Equal(state, s.set.zero):
		return storedState{}, nil
	}
	return storedState{state, true}, nil
}

// withUnknown adds to a changed value what the stored one has beyond the known one. path names the value in an error.
func withUnknown(stored, known, changed jsontext.Value, path string) (jsontext.Value, error) {
	switch {
	case bytes.Equal(changed, known):
		return stored, nil
	case stored.Kind() != known.Kind() || changed.Kind() != known.Kind():
	case known.Kind() == '{':
		return objectWithUnknown(stored, known, changed, path)
	case known.Kind() == '[':
		return arrayWithUnknown(stored, known, changed, path)
	}
	return changed, nil
}

// parse reads three values of one kind.
func parse[T any](values ...jsontext.Value) (parsed [3]T, err error) {
	for i, v := range values {
		err = errors.Join(err, json.Unmarshal(v, &parsed[i]))
	}
	return parsed, err
}

// folded returns the form in which the names of fields are compared.
func folded(name string) string { return separators.Replace(strings.ToLower(name)) }

var separators = strings.NewReplacer("_", "", "-", "")

// namesIn returns the names of an object's members by their folded form.
func namesIn(object map[string]jsontext.Value) map[string]string {
	names := make(map[string]string, len(object))
	for name := range object {
		names[folded(name)] = name
	}
	return names
}

func objectWithUnknown(stored, known, changed jsontext.Value, path string) (jsontext.Value, error) {
	objects, err := parse[map[string]jsontext.Value](stored, known, changed)
	if err != nil {
		return nil, err
	}
	result, knownNames, changedNames := objects[2], namesIn(objects[1]), namesIn(objects[2])
	for name, value := range objects[0] {
		if _, isExact := objects[1][name]; !isExact { // the field's name may have had another case
			name = cmp.Or(knownNames[folded(name)], changedNames[folded(name)], name)
		}
		was, isKnown := objects[1][name]
		switch now, stays := result[name]; {
		case !isKnown && !stays:
			result[name] = value
		case isKnown && stays:
			if result[name], err = withUnknown(value, was, now, path+"/"+name); err != nil {
				return nil, err
			}
		}
	}
	return json.Marshal(result, json.Deterministic(true))
}

// arrayWithUnknown finds each element by its content. If one with unknown members is gone while another is new, it may have been
// changed or replaced, and nothing tells which.
func arrayWithUnknown(stored, known, changed jsontext.Value, path string) (jsontext.Value, error) {
	arrays, err := parse[[]jsontext.Value](stored, known, changed)
	if err != nil || len(arrays[0]) != len(arrays[1]) {
		return changed, err
	}
	unused := map[string][]jsontext.Value{} // the stored elements, by their known part
	for i, element := range arrays[1] {
		unused[string(element)] = append(unused[string(element)], arrays[0][i])
	}
	result, hasNew := arrays[2], false
	for i, element := range result {
		if same := unused[string(element)]; len(same) > 0 {
			result[i], unused[string(element)] = same[0], same[1:]
		} else {
			hasNew = true
		}
	}
	for element, gone := range unused {
		hasUnknown := func(stored jsontext.Value) bool { return len(differences(stored, jsontext.Value(element), path)) > 0 }
		if hasNew && slices.ContainsFunc(gone, hasUnknown) {
			return nil, fmt.Errorf("the turn has changed an element of the list %s, whose stored elements have fields that this build lacks. "+
				"Finish the deploy, or add these fields to the type", path)
		}
	}
	return json.Marshal(result)
}
