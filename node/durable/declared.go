package durable

import (
	"reflect"
	"strings"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/hold"
)

// A call names its method and not its type, so that a type can be renamed. The compiler cannot tell an id of another type, but an
// instance that has declared both types can.

type declaredKind struct {
	prefix string
	state  reflect.Type
}

var declared = struct {
	sync.RWMutex

	kinds map[hold.IDs][]declaredKind
}{kinds: map[hold.IDs][]declaredKind{}}

func noteDeclared(n hold.Instance, pattern string, state reflect.Type) {
	if !reflect.ValueOf(n).Comparable() { // a wrapper of the program's own
		return
	}
	declared.Lock()
	defer declared.Unlock()
	declared.kinds[n] = append(declared.kinds[n], declaredKind{strings.TrimSuffix(pattern, "*"), state})
	go func() {
		<-n.Done()
		declared.Lock()
		defer declared.Unlock()
		delete(declared.kinds, n)
	}()
}

// checkRecipient refuses an id that n runs with another type, if n also runs ids of this one.
func checkRecipient(n hold.IDs, id string, state reflect.Type) error {
	if n == nil || !reflect.ValueOf(n).Comparable() {
		return nil
	}
	declared.RLock()
	defer declared.RUnlock()
	var ofID, ofState declaredKind
	for _, k := range declared.kinds[n] {
		if strings.HasPrefix(id, k.prefix) && len(k.prefix) >= len(ofID.prefix) {
			ofID = k
		}
		if k.state == state {
			ofState = k
		}
	}
	if ofID.state == nil || ofState.state == nil || ofID.state == state {
		return nil
	}
	return wire.Errorf(wire.BadRequest, "%q is a %s, and the method is one of %s, whose ids begin with %q", id, ofID.state, state, ofState.prefix)
}
