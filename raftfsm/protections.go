package raftfsm

import (
	"fmt"
	"slices"
	"unicode/utf8"

	"imroute/mesh/wire"
)

// Limits of Settings.Protections, which is a part of a snapshot's header.
const (
	MaxProtections    = 1000
	MaxProtectionName = 128 // bytes
)

func (c *Command) checkProtections() error {
	if len(c.Protections) == 0 || len(c.Protections) > MaxProtections {
		return fmt.Errorf("%d protections: want 1 to %d", len(c.Protections), MaxProtections)
	}
	for _, name := range c.Protections {
		if name == "" || len(name) > MaxProtectionName || !utf8.ValidString(name) {
			return fmt.Errorf("protection %.80q: want 1 to %d bytes of UTF-8", name, MaxProtectionName)
		}
	}
	return nil
}

// protect executes KindProtect.
func (t *Table) protect(names []string) Result {
	all := slices.Concat(t.Settings.Protections, names)
	slices.Sort(all)
	if all = slices.Compact(all); len(all) > MaxProtections {
		return refuse(wire.Refused, "the cluster records at most %d protections: remove some with `imctl cluster unprotect`", MaxProtections)
	}
	t.Settings.Protections = all
	t.adoptIDKinds()
	return Result{Code: wire.OK}
}

// unprotect executes KindUnprotect.
func (t *Table) unprotect(names []string) Result {
	var kept []string
	for _, name := range t.Settings.Protections {
		if !slices.Contains(names, name) {
			kept = append(kept, name)
		}
	}
	t.Settings.Protections = kept
	return Result{Code: wire.OK}
}
