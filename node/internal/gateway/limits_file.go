package gateway

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"imroute/node/textfile"
)

// maxTenantsFile is the largest file of tenants in bytes.
const maxTenantsFile = 8 << 20

// parseTenantLimits reads the limits of single tenants from one or more YAML documents. Limits that
// a tenant does not name are those of rest. 0 means no limit. The tenant without a name is "". The
// caller validates them.
//
//	acme:
//	  tenant-rate: 5000
//	  client-bytes: 1MB
//	"":
//	  client-rate: 0
func parseTenantLimits(b []byte, rest Limits) (map[string]Limits, error) {
	dec := yaml.NewDecoder(bytes.NewReader(b))
	out := map[string]Limits{}
	for {
		var doc yaml.Node
		err := dec.Decode(&doc)
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err == nil {
			err = addTenants(out, doc.Content[0], rest)
		}
		if err != nil {
			return nil, err
		}
	}
}

// addTenants walks the mapping itself, because the YAML library compares every key with every other
// one.
func addTenants(out map[string]Limits, tenants *yaml.Node, rest Limits) error {
	if tenants.ShortTag() == "!!null" {
		return nil
	}
	if tenants.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: want tenants with their limits, such as acme: {tenant-rate: 5000}", tenants.Line)
	}
	var merged map[string]yaml.Node // by the key <<
	for pair := range slices.Chunk(tenants.Content, 2) {
		if pair[0].ShortTag() == "!!merge" {
			var err error
			if merged, err = textfile.YAMLMapping(&yaml.Node{Kind: yaml.MappingNode, Content: pair}); err != nil {
				return err
			}
			continue
		}
		name, err := textfile.YAMLKey(pair[0])
		if err != nil {
			return err
		}
		if _, twice := out[name]; twice {
			return fmt.Errorf("line %d: tenant %.80q is already defined", pair[0].Line, name)
		}
		limits, err := tenantLimits(pair[1], rest)
		if err != nil {
			return err
		}
		out[name] = limits
	}
	for name, n := range merged {
		if _, own := out[name]; own {
			continue
		}
		limits, err := tenantLimits(&n, rest)
		if err != nil {
			return err
		}
		out[name] = limits
	}
	return nil
}

// tenantLimits returns limits, changed by those that n sets.
func tenantLimits(n *yaml.Node, limits Limits) (Limits, error) {
	fields := map[string]*int{
		"client-rate": &limits.ClientRate, "client-bytes": &limits.ClientBytes,
		"tenant-rate": &limits.TenantRate, "tenant-bytes": &limits.TenantBytes,
		"tenant-sessions": &limits.TenantSessions, "tenant-logins": &limits.TenantLogins, "tenant-groups": &limits.TenantGroups,
	}
	known := func() string { return strings.Join(slices.Sorted(maps.Keys(fields)), ", ") }
	if len(n.Content) > 10*len(fields) {
		return limits, fmt.Errorf("line %d: too many keys (limits are %s)", n.Line, known())
	}
	own, err := textfile.YAMLMapping(n)
	if err != nil {
		return limits, fmt.Errorf("%w (limits are %s)", err, known())
	}
	for key, value := range own {
		to := fields[key]
		if to == nil {
			return limits, fmt.Errorf("line %d: field %.80s not found (limits are %s)", value.Line, key, known())
		}
		if err := readLimit(&value, strings.HasSuffix(key, "-bytes"), to); err != nil {
			return limits, fmt.Errorf("line %d: %s: %.80q: %w", value.Line, key, value.Value, err)
		}
	}
	return limits, nil
}

var digits = regexp.MustCompile(`^\d+$`)

// readLimit reads a whole number, or a size.
func readLimit(n *yaml.Node, size bool, to *int) (err error) {
	var text string
	switch {
	case n.Decode(&text) != nil, text == "":
	case digits.MatchString(text): // YAML would read 010 as eight
		if *to, err = strconv.Atoi(text); err == nil {
			return nil
		}
	case n.ShortTag() == "!!int":
		if n.Decode(to) == nil {
			return nil
		}
	case size:
		count, err := textfile.ParseSize(text)
		*to = int(min(count, math.MaxInt))
		return err
	}
	return errors.New("want a whole number, 0 for no limit")
}
