package webhook

// Names that earlier releases had in this package. docs/reference/releases.md lists those that are gone.

import (
	"fmt"
	"slices"
	"strings"

	"imroute/node/auth"
)

// Allowed is the answer of the login webhook.
//
// Deprecated: use [auth.Lists].
type Allowed = auth.Lists

// Open does nothing.
//
// Deprecated: a Sender works as soon as [New] has returned it.
func (s *Sender) Open() {}

// ParseEvents checks names of events. For no names it returns all.
//
// Deprecated: [New] checks the names itself.
func ParseEvents(names []string) ([]string, error) {
	if len(names) == 0 {
		return slices.Clone(kinds), nil
	}
	for _, name := range names {
		if !slices.Contains(kinds, name) {
			return nil, fmt.Errorf("webhook-events: unknown event %q: want some of %s", name, strings.Join(kinds, ", "))
		}
	}
	return names, nil
}
