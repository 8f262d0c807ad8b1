package durable

import (
	"encoding/json/v2"
	"fmt"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"

	"imroute/mesh/wire"
)

// methodSet has the methods of a state's type that can be called.
type methodSet struct {
	state  reflect.Type
	zero   []byte // the JSON of a new state
	byName map[string]reflect.Method

	mayShare bool // see pointsToStructs
}

// methodSets has the result of methodsOf for each type that has passed its checks.
var methodSets sync.Map

// methodsOf checks a state's type and its methods.
func methodsOf(state reflect.Type) (*methodSet, error) {
	if known, ok := methodSets.Load(state); ok {
		return known.(*methodSet), nil
	}
	set := &methodSet{state: state, byName: map[string]reflect.Method{}, mayShare: pointsToStructs(state)}
	err := checkType(state, state.String())
	if err == nil {
		zero := reflect.New(state)
		makeMaps(zero.Elem())
		set.zero, err = json.Marshal(zero.Interface(), lenient)
	}
	for m := range reflect.PointerTo(state).Methods() {
		if err == nil && slices.Contains(slices.Collect(m.Type.Ins()), reflect.TypeFor[*Turn]()) {
			set.byName[m.Name], err = m, checkMethod(state, m)
		}
	}
	if err == nil && len(set.byName) == 0 {
		err = fmt.Errorf("%s has no exported method of the form %s", state, form(state, "Name"))
	}
	if err != nil {
		return nil, wire.Errorf(wire.BadRequest, "%v", err)
	}
	methodSets.Store(state, set)
	return set, nil
}

func form(state reflect.Type, name string) string {
	return fmt.Sprintf("func (*%s) %s(*durable.Turn, Argument) (Reply, error)", state.Name(), name)
}

func checkMethod(state reflect.Type, m reflect.Method) error {
	t := m.Type
	if t.NumIn() != 3 || t.In(1) != reflect.TypeFor[*Turn]() || t.IsVariadic() || t.NumOut() != 2 || t.Out(1) != reflect.TypeFor[error]() {
		return fmt.Errorf("a method with a Turn must be unexported, or have the form %s: use durable.None for what it does not need", form(state, m.Name))
	}
	if _, onValue := state.MethodByName(m.Name); onValue {
		return fmt.Errorf("%s.%s would change only a copy of the state: write %s", state, m.Name, form(state, m.Name))
	}
	if err := checkType(t.In(2), "the argument of "+m.Name); err != nil {
		return err
	}
	return checkType(t.Out(0), "the reply of "+m.Name)
}

// nameOf returns the name of a method that is given as (*S).Name.
func nameOf[S, A, R any](method func(*S, *Turn, A) (R, error)) (string, error) {
	set, err := methodsOf(reflect.TypeFor[S]())
	if err != nil {
		return "", err
	}
	symbol := runtime.FuncForPC(reflect.ValueOf(method).Pointer()).Name()
	receiver, name, _ := strings.CutLast(symbol, ".")
	if m, ok := set.byName[name]; !ok || !strings.HasSuffix(receiver, ")") || m.Type != reflect.TypeOf(method) {
		return "", wire.Errorf(wire.BadRequest, "the function %q is not an exported method: pass (*%s).Name", symbol, set.state.Name())
	}
	return name, nil
}

// run carries out a call on a stored state, and returns the state to store.
func (set *methodSet) run(t *Turn, c *call, stored storedState) (state storedState, reply []byte, _ error) {
	m, known := set.byName[c.Method]
	if !known {
		return state, nil, fmt.Errorf("this build of %s has no method %.80q, only %s", set.state, c.Method,
			strings.Join(slices.Sorted(maps.Keys(set.byName)), ", "))
	}
	arg := reflect.New(m.Type.In(2))
	if err := json.Unmarshal(c.Arg, arg.Interface(), strict); err != nil {
		return state, nil, fmt.Errorf("the argument of %s: %w", c.Method, err)
	}
	s, err := set.decode(stored)
	if err != nil {
		return state, nil, err
	}
	var results []reflect.Value
	t.run(func() { results = m.Func.Call([]reflect.Value{s.value, reflect.ValueOf(t), arg.Elem()}) })
	if failed, _ := reflect.TypeAssert[error](results[1]); failed != nil {
		return state, nil, &methodError{failed}
	}
	if t.err != nil {
		return state, nil, t.err
	}
	if reply, err = json.Marshal(results[0].Interface(), lenient); err != nil {
		return state, nil, fmt.Errorf("the reply of %s: %w", c.Method, err)
	}
	if t.deletes {
		return state, reply, nil
	}
	state, err = s.encode()
	return state, reply, err
}
