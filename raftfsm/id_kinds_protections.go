package raftfsm

import (
	"slices"
	"strings"
)

// This file has the form of kinds in Settings.Protections: in a cluster below ProgramFeatureLevel, and in its backups.

// Each name is one of these words and a pattern. Only the default tenant had kinds.
const (
	kindWord     = "kind:"
	privateWord  = "kind-private:"
	publicWord   = "kind-public:"
	selfHeldWord = "kind-self-held:"
)

// DescribesIDKind reports whether a name in Settings.Protections is about a kind.
func DescribesIDKind(name string) bool {
	word, _, _ := strings.Cut(name, ":")
	return slices.Contains([]string{kindWord, privateWord, publicWord, selfHeldWord}, word+":")
}

// IDKindsAmong returns the kinds that a sorted list of protections describes.
func IDKindsAmong(protections []string) IDKinds {
	has := func(name string) bool {
		_, found := slices.BinarySearch(protections, name)
		return found
	}
	var all IDKinds
	for _, name := range protections {
		pattern, isKind := strings.CutPrefix(name, kindWord)
		k := IDKind{Prefix: strings.TrimSuffix(pattern, "*"), Inherited: true}
		if !isKind || !isIDKindPrefix(k.Prefix) {
			continue
		}
		switch k.SelfHeld = has(selfHeldWord + pattern); {
		case has(privateWord + pattern):
			k.Audience = Private
		case has(publicWord + pattern):
			k.Audience = Public
		}
		all = append(all, k)
	}
	slices.SortFunc(all, compareIDKinds)
	return all
}

// protections returns the names that describe a kind, and those that would contradict them.
func (k IDKind) protections() (present, absent []string) {
	for _, name := range []struct {
		word    string
		applies bool
	}{{kindWord, true}, {privateWord, k.Audience == Private}, {publicWord, k.Audience == Public}, {selfHeldWord, k.SelfHeld}} {
		if name.applies {
			present = append(present, name.word+k.Pattern())
		} else {
			absent = append(absent, name.word+k.Pattern())
		}
	}
	return present, absent
}

// RecordCommands returns the commands that record a kind in a cluster with a feature level, in their order.
func (k IDKind) RecordCommands(level uint32) []*Command {
	if level >= ProgramFeatureLevel {
		return []*Command{{Kind: KindRecordIDKinds, IDKinds: []IDKind{k}}}
	}
	present, absent := k.protections()
	return []*Command{{Kind: KindProtect, Protections: present}, {Kind: KindUnprotect, Protections: absent}}
}

// RemoveCommand returns the command that removes a kind from a cluster with a feature level.
func (k IDKind) RemoveCommand(level uint32) *Command {
	if level >= ProgramFeatureLevel {
		return &Command{Kind: KindRemoveIDKinds, IDKinds: []IDKind{k}}
	}
	return &Command{Kind: KindUnprotect, Protections: slices.Concat(k.protections())}
}

// adoptIDKinds moves the kinds among the protections into the record, once the cluster has one. It follows the rise of
// the level, and each KindProtect, which a node may have proposed just before that.
func (t *Table) adoptIDKinds() {
	if t.FeatureLevel < ProgramFeatureLevel {
		return
	}
	t.IDKinds = t.IDKinds.with(IDKindsAmong(t.Settings.Protections))
	t.unprotect(slices.DeleteFunc(slices.Clone(t.Settings.Protections), func(name string) bool { return !DescribesIDKind(name) }))
}
