package textfile

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"
)

// YAMLMapping returns the values of a mapping by their keys, with those that << merges. Null is an empty
// mapping. The library alone would drop a null key, and name Go types in its errors.
func YAMLMapping(n *yaml.Node) (values map[string]yaml.Node, err error) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if n.Kind != yaml.MappingNode && n.ShortTag() != "!!null" {
		return nil, fmt.Errorf("line %d: want entries of the form KEY: VALUE", n.Line)
	}
	for pair := range slices.Chunk(n.Content, 2) {
		if _, err := YAMLKey(pair[0]); err != nil {
			return nil, err
		}
	}
	err = n.Decode(&values)
	return values, err
}

// YAMLKey returns the text of a key. It refuses null, which the library would read as "".
func YAMLKey(n *yaml.Node) (key string, err error) {
	if n.ShortTag() == "!!null" || n.Decode(&key) != nil {
		return "", fmt.Errorf("line %d: want a name before the colon; put null and ~ in quotes", n.Line)
	}
	return key, nil
}
