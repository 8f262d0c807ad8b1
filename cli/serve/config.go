package serve

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
	"imroute/node/textfile"
)

// readFile sets the flags that a configuration file names.
func (s *sources) readFile(path string) error {
	b, err := kit.ReadFile(path)
	if err != nil {
		return kit.Fail("config", "check --config", "cannot read the configuration: %w", err)
	}
	if err := s.applyFile(b); err != nil {
		return kit.Fail("config", "the keys are the names of the flags of \"node start\", see its --help", "%s: %w", path, err)
	}
	return nil
}

// applyFile accepts one document: a mapping of known keys to plain values or lists of them.
func (s *sources) applyFile(b []byte) error {
	doc, err := onlyDocument(b)
	if doc == nil {
		return err
	}
	s.lines = strings.Split(string(b), "\n")
	// Decoding compares every key with every other one.
	if doc.Kind == yaml.MappingNode && len(doc.Content)/2 > maxKeys {
		return fmt.Errorf("the file has more than %d keys", maxKeys)
	}
	file, err := textfile.YAMLMapping(doc)
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(file)) {
		value := file[key]
		if err := s.applyKey(key, &value); err != nil {
			line := value.Line
			if item, is := errors.AsType[*itemError](err); is {
				line = item.line
			}
			return fmt.Errorf("line %d: %w", line, err)
		}
	}
	return nil
}

const maxKeys = 1000

// onlyDocument returns the one document that is not empty, or nil.
func onlyDocument(b []byte) (only *yaml.Node, err error) {
	dec := yaml.NewDecoder(bytes.NewReader(b))
	for {
		var doc yaml.Node
		err := dec.Decode(&doc)
		switch {
		case errors.Is(err, io.EOF):
			return only, nil
		case err != nil:
			return nil, err
		case len(doc.Content) == 0 || doc.Content[0].ShortTag() == "!!null":
		case only != nil:
			return nil, fmt.Errorf("line %d: the file has more than one document", doc.Line)
		default:
			only = doc.Content[0]
		}
	}
}

func (s *sources) applyKey(key string, n *yaml.Node) error {
	flag := s.flags.Lookup(key)
	if flag == nil || notInFile[key] {
		if best := kit.NearestFlag(key, s.flags); best != "" && !notInFile[best] {
			return fmt.Errorf("unknown key %q; did you mean %q?", key, best)
		}
		return fmt.Errorf("unknown key %q", key)
	}
	s.keys[key] = true
	if err := s.applyValue(flag, n); err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return nil
}

func (s *sources) applyValue(flag *pflag.Flag, n *yaml.Node) error {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	_, isList := flag.Value.(pflag.SliceValue)
	if isList && n.Kind == yaml.SequenceNode {
		return s.applyItems(flag, n.Content)
	}
	text, plain := plainValue(n)
	switch {
	case !plain && isList:
		return errors.New("want a plain value or a list of plain values" + quoteHint)
	case !plain:
		return errors.New("want a plain value" + quoteHint)
	case isList && endsInComment(n):
		return errEmptyItem
	case s.overridden(flag):
		return nil // its variables need not be set
	}
	expanded, err := s.expand(text)
	if err != nil || hasVariable(text) && expanded == "" { // an optional variable leaves the default
		return err
	}
	if err := set(flag, expanded); err != nil {
		return err
	}
	if flagkind.IsProtective(flag) && flagkind.IsEmpty(flag) {
		return errEmptyValue
	}
	return nil
}

var errEmptyValue = errors.New("the value is empty: give one, or remove the key")

const quoteHint = "; put null, and text that begins with #, ! or &, in quotes"

// plainValue returns the text of a scalar. It refuses those of which YAML leaves nothing: null, a
// comment, or a word that it takes for a tag or an anchor.
func plainValue(n *yaml.Node) (text string, ok bool) {
	if n.ShortTag() == "!!null" || n.Decode(&text) != nil {
		return "", false
	}
	return text, text != "" || n.ShortTag() == "!!str"
}

var (
	// placeholder matches the escape $${, and ${ up to its brace if there is one.
	placeholder = regexp.MustCompile(`\$\$\{|\$\{[^}]*\}?`)
	reference   = regexp.MustCompile(`^\$\{([A-Za-z_]\w*)(:-([^}]*))?\}$`)
	// foreignPlaceholder matches a value that is nothing but a variable as other programs write it.
	foreignPlaceholder = regexp.MustCompile(`^(?:\$|\$\(|%)([A-Z][A-Z0-9]*_[A-Z0-9_]+|[A-Z]{3,15})[)%]?$`)
)

// expand replaces ${NAME} and ${NAME:-default}. It works on values that YAML has read, so the text
// of a variable never becomes part of the file's structure.
func (s *sources) expand(value string) (_ string, err error) {
	if m := foreignPlaceholder.FindStringSubmatch(value); m != nil {
		return "", fmt.Errorf("write a variable as ${%s}; if this is no variable, give the setting as a flag or in the environment", m[1])
	}
	value = placeholder.ReplaceAllStringFunc(value, func(found string) string {
		if found == "$${" {
			return "${"
		}
		m := reference.FindStringSubmatch(found)
		if m == nil {
			err = cmp.Or(err, errors.New("want ${NAME} or ${NAME:-default}; write $${ for the characters ${"))
			return ""
		}
		text, set := s.env(m[1])
		text = strings.TrimSpace(text)
		switch {
		case m[2] != "":
		case !set:
			err = cmp.Or(err, fmt.Errorf("the variable %s is not set; write ${%[1]s:-} if it is optional", m[1]))
		case text == "":
			err = cmp.Or(err, fmt.Errorf("the variable %s is empty; write ${%[1]s:-} if it is optional", m[1]))
		}
		return cmp.Or(text, m[3])
	})
	return value, err
}

func hasVariable(written string) bool {
	return strings.Contains(strings.ReplaceAll(written, "$${", ""), "${")
}
