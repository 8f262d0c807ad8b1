package wire

import "strings"

// trait is a set of facts about a type of frame. typeRules has those of each type.
type trait uint16

const (
	byClient trait = 1 << iota // clients send it
	byServer                   // servers send it
	answered                   // a client's frame gets a result
	changesStore
	queriesStore
	revises        // it changes a stored message
	inConversation // kind and to name a stored conversation
	withText       // it adds a user's text to a stored message
	withPayload
	withIDs
	withData
	withKey // of a reaction

	byBoth         = byClient | byServer
	storedQuery    = queriesStore | answered
	storedChange   = changesStore | answered | inConversation
	storedRevision = storedChange | revises
)

// rule returns the row of a type, which is empty if the type is unknown.
func (t Type) rule() *typeRule {
	if int(t) >= len(typeRules) {
		t = 0
	}
	return &typeRules[t]
}

func (t Type) has(fact trait) bool { return t.rule().traits&fact != 0 }

// GetsResult reports whether clients send frames of this type and expect a result.
func (t Type) GetsResult() bool { return t.has(answered) }

// ChangesStore reports whether every frame of this type changes a stored conversation. Send, join and
// leave do so only with keep.
func (t Type) ChangesStore() bool { return t.has(changesStore) }

// QueriesStore reports whether a client's frame of this type only reads stored conversations.
func (t Type) QueriesStore() bool { return t.has(queriesStore) }

// Revises reports whether frames of this type change a stored message.
func (t Type) Revises() bool { return t.has(revises) }

// CarriesText reports whether frames of this type add a user's text to a stored message. They need the
// permissions of a new message, and pass the same hook.
func (t Type) CarriesText() bool { return t.has(withText) }

// clientTypes lists the types that clients send, for an error.
func clientTypes() string {
	var names []string
	for _, rule := range &typeRules {
		if rule.traits&byClient != 0 {
			names = append(names, rule.name)
		}
	}
	return strings.Join(names, ", ")
}
