package postgres

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestRestoreKnowsEveryTable(t *testing.T) {
	statements := schema + strings.Join(slices.Concat(slices.Collect(maps.Values(migrations))...), ";")
	var tables []string
	for _, found := range regexp.MustCompile(`create table [a-z ]*imroute\.(\w+)`).FindAllStringSubmatch(statements, -1) {
		if found[1] != "progress" && !strings.Contains(dropLists, "imroute."+found[1]) {
			tables = append(tables, found[1])
		}
	}
	slices.Sort(tables)
	if loaded := slices.Sorted(maps.Keys(loadedColumns)); !slices.Equal(loaded, tables) {
		t.Errorf("a restore replaces %v, but the tables are %v", loaded, tables)
	}
}
