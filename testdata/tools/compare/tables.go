package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

// table is a table of the output. rateTable and costTable make one.
type table struct {
	name    string
	measure func(out io.Writer, wanted selection) error // prints nothing if no row is wanted
}

// selection reports whether to measure the row with this name.
type selection func(row string) bool

// tables has one line for each table. Constructing a table starts no process.
func tables() []table {
	return []table{
		gatewayTable(),
		programsTable(),
		commitsTable(),
		callsTable(),
		restateTable(),
		sustainedTable(),
		requestsTable(),
		httpToIDTable(),
		natsTable(),
		storesTable(),
		jobsTable(),
		besideTable(),
		schedulesTable(),
		idleSchedulesTable(),
		etcdTable(),
		mqttTable(),
		clientsTable(),
		slotsTable(),
		restTable(),
		distanceTable(),
		growthTable(),
	}
}

// releaseTables have work that the last release can do too.
var releaseTables = []string{"redis", "nats", "stores", "etcd", "mqtt", "rest"}

// choose returns the tables that the flags select, and the pattern for their rows.
func choose() (chosen []table, rows *regexp.Regexp, err error) {
	chosen = tables()
	switch {
	case *allCosts:
		chosen = []table{{"costs", printCosts}}
	case againstRelease():
		chosen = slices.DeleteFunc(chosen, func(t table) bool { return !slices.Contains(releaseTables, t.name) })
	case *pages != "":
		chosen = slices.DeleteFunc(chosen, func(t table) bool {
			_, found, unread := pageWith(t.name)
			err = cmp.Or(err, unread)
			return !found
		})
		if err != nil {
			return nil, nil, err
		}
	}
	var named []table
	for name := range strings.SplitSeq(*only, ",") {
		i := slices.IndexFunc(chosen, func(t table) bool { return t.name == name })
		if i >= 0 {
			named = append(named, chosen[i])
			continue
		}
		if *pages != "" && *only != "" {
			return nil, nil, fmt.Errorf("no page has a table %q: with -pages, -only must name whole tables", name)
		}
		rows, err = regexp.Compile(*only)
		return chosen, rows, err
	}
	return named, regexp.MustCompile(""), nil
}

// origin says which build is measured, when and where.
func origin() (string, error) {
	build, err := firstLine(*imctl, "version")
	build, _, _ = strings.Cut(build, " (") // the version names the commit
	return fmt.Sprintf("Measured on %s with %s, on %d cores of %s.", time.Now().Format(time.DateOnly), build, runtime.NumCPU(), processor()), err
}

// update measures the whole table, and replaces it in its page. If a row fails, the page stays as it is.
func (t table) update(origin string, wanted selection) error {
	var rows strings.Builder
	if err := t.measure(io.MultiWriter(os.Stdout, &rows), wanted); err != nil {
		return err
	}
	p, found, err := pageWith(t.name)
	if err != nil {
		return err
	}
	if !found {
		return fmt.Errorf("no page has the table %s any more", t.name)
	}
	p.tables[t.name] = block{origin, strings.TrimSpace(rows.String())}
	return p.write()
}
