package auth

import (
	"encoding/json"
	"slices"
	"strings"

	"imroute/mesh/wire"
)

// kindWord begins each pattern of the claim declare.
const kindWord = "kind:"

// readKinds returns the claim declare. Tokens that other software also reads may use that name for something else,
// so any other value is no error, and allows nothing.
func readKinds(value json.RawMessage) []string {
	list, _ := wire.Strings(value)
	return slices.DeleteFunc(list, isNoKind)
}

func isNoKind(text string) bool {
	return !strings.HasPrefix(text, kindWord) || !strings.HasSuffix(text, "*")
}

// withKinds returns g with the permission to declare kinds. The list is a result of readKinds.
func (g *Grants) withKinds(list []string) *Grants {
	if len(list) == 0 {
		return g
	}
	src := source{by: ByToken}
	for _, text := range list {
		src.kinds = append(src.kinds, pattern{name: text[len(kindWord) : len(text)-1], open: true})
	}
	return g.And(&Grants{[]source{src}})
}

// Declare reports whether the client may declare the kind of the ids that begin with prefix. Only a token allows
// that, by a claim such as "declare":["kind:room-*"].
func (g *Grants) Declare(prefix string) bool {
	return g != nil && slices.ContainsFunc(g.sources, func(s source) bool { return anyMatches(s.kinds, prefix) })
}

// Slots reports whether the token has the claim "slots":true. Only such a client may hold other ids over its
// connection.
func (g *Grants) Slots() bool {
	return g != nil && slices.ContainsFunc(g.sources, func(s source) bool { return s.slots })
}

// ServerClaim reports whether the token has the claim "slots":true or "imroute_sub":"id". Only such a client may have
// a reserved name or an id of a kind, or serve the service of its own name without a pattern for it.
func (g *Grants) ServerClaim() bool {
	return g != nil && slices.ContainsFunc(g.sources, func(s source) bool { return s.slots || s.subIsID })
}
