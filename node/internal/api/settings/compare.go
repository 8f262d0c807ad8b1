package settings

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// NewRequest returns the request for one comparison.
func NewRequest() Request { return Request{Key: []byte(rand.Text())} }

// Compare returns a hint for each group and set of odd nodes. replies are by the name of the node, and all answer
// the same request. A flag is compared among the nodes that report it.
func Compare(replies map[string]Reply) (hints []string) {
	type flag struct{ group, name string }
	var order []flag
	values := map[flag]map[string][]string{} // the nodes that have each hash
	for _, node := range slices.Sorted(maps.Keys(replies)) {
		for _, h := range replies[node].Flags {
			f := flag{h.Group, h.Name}
			if values[f] == nil {
				values[f], order = map[string][]string{}, append(order, f)
			}
			values[f][string(h.Hash)] = append(values[f][string(h.Hash)], node)
		}
	}
	var oddities []oddity
	flags := map[oddity][]string{}
	for _, f := range order {
		for _, o := range odditiesOf(f.group, values[f]) {
			if flags[o] == nil {
				oddities = append(oddities, o)
			}
			flags[o] = append(flags[o], "--"+f.name)
		}
	}
	for _, o := range oddities {
		hints = append(hints, fmt.Sprintf("the nodes' settings of %s differ: %s %s on %s, unlike on %s. Give all nodes the same",
			o.group, strings.Join(flags[o], ", "), o.verb(len(flags[o])), o.odd, o.usual))
	}
	return hints
}

// oddity is how some nodes differ from the others.
type oddity struct{ group, how, odd, usual string }

func (o oddity) verb(flags int) string {
	if flags == 1 {
		return "is " + o.how
	}
	return "are " + o.how
}

// odditiesOf takes the value of most nodes for the usual one. In a tie, one that is set wins.
func odditiesOf(group string, nodes map[string][]string) (found []oddity) {
	hashes := slices.SortedFunc(maps.Keys(nodes), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(nodes[b]), len(nodes[a])), cmp.Compare(len(b), len(a)), cmp.Compare(nodes[a][0], nodes[b][0]))
	})
	usual := hashes[0]
	for _, hash := range hashes[1:] {
		how := "different"
		if hash == "" {
			how = "missing"
		} else if usual == "" {
			how = "set"
		}
		found = append(found, oddity{group, how, named(nodes[hash]), named(nodes[usual])})
	}
	return found
}

// maxNamed bounds the names in a hint.
const maxNamed = 5

func named(nodes []string) string {
	switch {
	case len(nodes) == 1:
		return "node " + nodes[0]
	case len(nodes) > maxNamed:
		return fmt.Sprintf("nodes %s and %d more", strings.Join(nodes[:maxNamed], ", "), len(nodes)-maxNamed)
	}
	return "nodes " + strings.Join(nodes, ", ")
}
