package help

import (
	"cmp"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
)

// placeKey names the annotation with the title of a flag's group, and its rank among all flags.
const placeKey = "imctl-help-place"

// Group names the flags that are shown under one title.
type Group struct {
	Title string
	Names string // separated by white space; * stands for any text
}

// GroupFlags orders flags as the groups name them. A flag belongs to the first group that matches.
func GroupFlags(flags *pflag.FlagSet, groups []Group) {
	rank := 0
	for _, group := range groups {
		for pattern := range strings.FieldsSeq(group.Names) {
			rank++
			flags.VisitAll(func(f *pflag.Flag) {
				if matches, _ := path.Match(pattern, f.Name); matches && f.Annotations[placeKey] == nil {
					_ = flags.SetAnnotation(f.Name, placeKey, []string{group.Title, strconv.Itoa(rank)}) // the flag exists
				}
			})
		}
	}
}

func placeOf(f *pflag.Flag) (title string, rank int) {
	place := f.Annotations[placeKey]
	if place == nil {
		return "", math.MaxInt
	}
	rank, _ = strconv.Atoi(place[1]) // GroupFlags wrote it
	return place[0], rank
}

// Section holds the flags of one group. Flags without a group have no title.
type Section struct {
	Title string
	Flags []*pflag.Flag
}

// Sections returns the visible flags by group. Those without a group come last.
func Sections(flags *pflag.FlagSet) (sections []Section) {
	var visible []*pflag.Flag
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			visible = append(visible, f)
		}
	})
	slices.SortStableFunc(visible, func(a, b *pflag.Flag) int {
		_, rankA := placeOf(a)
		_, rankB := placeOf(b)
		return cmp.Compare(rankA, rankB)
	})
	for _, f := range visible {
		if title, _ := placeOf(f); len(sections) == 0 || sections[len(sections)-1].Title != title {
			sections = append(sections, Section{Title: title})
		}
		last := &sections[len(sections)-1]
		last.Flags = append(last.Flags, f)
	}
	return sections
}

// Describe returns a flag's names with their dashes, the type of its value, and its usage with the
// default.
func Describe(f *pflag.Flag) (names, value, usage string) {
	names = "--" + f.Name
	if f.Shorthand != "" {
		names = "-" + f.Shorthand + ", " + names
	}
	value, usage = pflag.UnquoteUsage(f)
	if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
		usage += " (default " + f.DefValue + ")"
	}
	return names, value, usage
}
