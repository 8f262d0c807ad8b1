package serve

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"imroute/cli/internal/flagkind"
)

var errEmptyItem = errors.New("an item of the list is empty" + quoteHint)

// itemError is an error in a list whose items may have lines of their own.
type itemError struct {
	line int
	error
}

// applyItems sets a list flag from a YAML sequence.
func (s *sources) applyItems(flag *pflag.Flag, nodes []*yaml.Node) error {
	all := []string{}
	for _, n := range nodes {
		items, err := s.itemsOf(flag, n)
		if err != nil {
			return &itemError{n.Line, err}
		}
		all = append(all, items...)
	}
	if s.overridden(flag) {
		return nil
	}
	optional := slices.ContainsFunc(nodes, func(n *yaml.Node) bool { return hasVariable(n.Value) })
	if len(all) == 0 && !optional && flagkind.IsProtective(flag) {
		return errEmptyValue
	}
	return flag.Value.(pflag.SliceValue).Replace(all)
}

// itemsOf reads one entry of a sequence. A name is taken whole, because it may contain commas. An
// entry with a variable, and one with addresses or keywords, may hold several items.
func (s *sources) itemsOf(flag *pflag.Flag, n *yaml.Node) ([]string, error) {
	written, plain := plainValue(n)
	written = strings.TrimSpace(written)
	switch {
	case !plain && (n.Kind == yaml.SequenceNode || n.Kind == yaml.MappingNode):
		return nil, errors.New("want a plain value or a list of plain values")
	case !plain && s.swallowed(n), endsInComment(n):
		return nil, errEmptyItem
	case written == "":
		return nil, nil
	case s.overridden(flag):
		return nil, nil // its variables need not be set
	}
	text, err := s.expand(written)
	if err != nil {
		return nil, err
	}
	kind := flagkind.Of(flag)
	if kind == flagkind.IsNames && !hasVariable(written) && !strings.Contains(text, "\n") {
		return []string{text}, nil
	}
	return kind.Split(text)
}

// bareHash matches an entry that is meant as the topic filter #, perhaps with a comment after it.
var bareHash = regexp.MustCompile(`^\s*-\s+#\s*(#|$)`)

// swallowed reports whether YAML leaves nothing of an entry that was meant as a value: the filter #, the
// origin null, or a word that it takes for a tag or an anchor. Other empty entries lose nothing.
func (s *sources) swallowed(n *yaml.Node) bool {
	if n.Value == "null" || n.ShortTag() != "!!null" || n.Anchor != "" {
		return true
	}
	return n.Line <= len(s.lines) && bareHash.MatchString(s.lines[n.Line-1])
}

// endsInComment recognises a list such as "+/+, #", whose last item YAML takes for a comment.
func endsInComment(n *yaml.Node) bool {
	return n.Style == 0 && strings.HasSuffix(n.Value, ",") && n.LineComment != ""
}
