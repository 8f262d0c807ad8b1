package main

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

// table is a table of the output. -only selects it by its name.
type table struct {
	name    string
	measure func(out io.Writer, wanted selection) error // prints nothing if no row is wanted
}

func tables() []table {
	if *release != "" {
		return []table{peersTable("release", releaseRows, releaseVersion), scenesTable("rest", restScenes())}
	}
	if *allCosts {
		return []table{{"interfaces", printCosts}}
	}
	var holding []scene
	if runtime.GOOS == "linux" { // which has the counters of processor time
		holding = append(holding, holdingScene())
	}
	return []table{
		peersTable("etcd", routingRows, etcdVersion),
		peersTable("nats", natsRows, natsVersion),
		peersTable("redis", redisRows, redisVersion),
		peersTable("mqtt", mqttRows, brokerVersions),
		{"clients", measureClients},
		scenesTable("slots", holding),
		scenesTable("rest", restScenes()),
		scenesTable("distance", []scene{roundTripScene()}),
		scenesTable("stores", []scene{storedRateScene()}),
		{"interfaces", printInterfaces},
		scenesTable("growth", growthScenes()),
	}
}

// origin says which build is measured, when and where.
func origin() (string, error) {
	build, err := firstLine(*imctl, "version")
	build, _, _ = strings.Cut(build, " (") // the version names the commit
	return fmt.Sprintf("Measured on %s with %s, on %d cores of %s.", time.Now().Format(time.DateOnly), build, runtime.NumCPU(), processor()), err
}

const endMark = "<!-- end -->"

// split returns the text of a page around this table, including its marks.
func (t table) split(page string) (before, after string, found bool) {
	mark := "<!-- figures: " + t.name + " -->"
	before, rest, _ := strings.Cut(page, mark)
	_, after, found = strings.Cut(rest, endMark)
	return before + mark, endMark + after, found
}

// tablesOf returns the tables that a page has, or the one of them that -only names.
func tablesOf(path string) ([]table, error) {
	page, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	chosen := slices.DeleteFunc(tables(), func(t table) bool {
		_, _, found := t.split(string(page))
		return !found || *only != "" && *only != t.name
	})
	if len(chosen) == 0 {
		return nil, fmt.Errorf("%s has no table %q: with -page, -only must name a whole table", path, *only)
	}
	return chosen, nil
}

// update measures the whole table, and replaces it in a page. If a row fails, the page stays as it is.
func (t table) update(path, origin string) error {
	var rows strings.Builder
	if err := t.measure(io.MultiWriter(os.Stdout, &rows), func(string, ...string) bool { return true }); err != nil {
		return err
	}
	if rows.Len() == 0 {
		return fmt.Errorf("the table %s cannot be measured on %s", t.name, runtime.GOOS)
	}
	page, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	before, after, found := t.split(string(page))
	if !found {
		return fmt.Errorf("%s no longer has the table %s", path, t.name)
	}
	return os.WriteFile(path, fmt.Appendf(nil, "%s\n\n%s %s\n\n%s", before, origin, strings.TrimSpace(rows.String()), after), 0o644)
}
