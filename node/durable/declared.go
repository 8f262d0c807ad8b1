package durable

import (
	"reflect"
	"strings"
	"sync"

	"imroute/mesh/wire"
	"imroute/node/hold"
)

// The compiler cannot tell an id of another type. Different names of two types prove nothing either, because a type may have been
// renamed. So a call is refused if its id has another type, and the type of its method is known to have other ids.
//
// A caller that has declared both types finds that itself. One that does not know the id's type says in the call what it knows of
// the method's, and the recipient decides. A call with a key cannot, because its payload must be the same from every sender.

// declaredKind has a type's name, and the beginning of its ids. Each is empty if it is unknown.
type declaredKind struct {
	Type   string `json:"@type,omitempty"`
	Prefix string `json:"@ids,omitempty"`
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
	declared.kinds[n] = append(declared.kinds[n], declaredKind{state.String(), strings.TrimSuffix(pattern, "*")})
	go func() {
		<-n.Done()
		declared.Lock()
		defer declared.Unlock()
		delete(declared.kinds, n)
	}()
}

// kindsAt completes what is known of a method's kind with the declarations of n, which may be nil. It also returns the kind of id.
func kindsAt(n hold.IDs, id string, ofMethod declaredKind) (_, ofID declaredKind) {
	if n == nil || !reflect.ValueOf(n).Comparable() {
		return ofMethod, ofID
	}
	declared.RLock()
	defer declared.RUnlock()
	for _, k := range declared.kinds[n] {
		if strings.HasPrefix(id, k.Prefix) && len(k.Prefix) >= len(ofID.Prefix) {
			ofID = k
		}
		if k.Type == ofMethod.Type {
			ofMethod = k
		}
	}
	return ofMethod, ofID
}

// checkRecipient refuses an id of another type. If n cannot tell, open is what the recipient needs for this check.
func checkRecipient(n hold.IDs, id string, ofMethod declaredKind) (open declaredKind, _ error) {
	switch ofMethod, ofID := kindsAt(n, id, ofMethod); {
	case ofID.Type == "":
		return ofMethod, nil
	case ofID.Type != ofMethod.Type && ofMethod.Prefix != "":
		return open, wire.Errorf(wire.BadRequest, "%q is a %s, and the method is one of %.200s, whose ids begin with %.200q",
			id, ofID.Type, ofMethod.Type, ofMethod.Prefix)
	default:
		return open, nil
	}
}
