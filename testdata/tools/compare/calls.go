package main

import (
	"cmp"
	"errors"
	"fmt"
	"imroute/testdata/tools/rounds"
	"io"
	"slices"
)

// typedCall is a row of the table calls.
type typedCall struct {
	name      string
	work      string
	size      int // of the state; default smallState
	keys      bool
	storesJob bool
}

const smallState = 100

var typedCalls = []typedCall{
	{name: "`Call`", work: "Add"},
	{name: "`Call`, 10 KiB", work: "Add", size: 10 << 10},
	{name: "`Call`, 1 MiB", work: "Add", size: mebibyte},
	{name: "read-only", work: "Read"},
	{name: "read-only, 10 KiB", work: "Read", size: 10 << 10},
	{name: "read-only, 1 MiB", work: "Read", size: mebibyte},
	{name: "with a key", work: "Add", keys: true},
	{name: "failing, with a key", work: "Decline", keys: true},
	{name: "`Send`", work: "Credit", storesJob: true},
	{name: "`Turn.Send`", work: "Transfer", storesJob: true},
	{name: "`Turn.Schedule`", work: "Postpone"},
	{name: "`Turn.Unschedule`", work: "Toggle"},
	{name: "`Turn.Publish`", work: "Notify"},
	{name: "`Turn.Delete`", work: "Renew"},
}

// callPath is a column of that table.
type callPath struct {
	name               string
	cluster            func(*rig) (counterCluster, error)
	fromGuests, byHTTP bool
}

// load gives each call ids of its own, because some of them leave schedules or delete the state.
func (c typedCall) load(p callPath) counterLoad {
	size, holders := cmp.Or(c.size, smallState), "node"
	if p.fromGuests {
		holders = "guest"
	}
	ids, callers := 256, 64
	if size >= mebibyte { // with more callers, a call would take longer than a turn
		ids, callers = 32, serverCount
	}
	return counterLoad{
		profile: fmt.Sprintf("%s-%d-%s", c.work, size, p.name), work: c.work, opening: "Resize", size: size, storesJob: c.storesJob,
		prefix: fmt.Sprintf("%s-typed-%s-%d-", holders, c.work, size), ids: ids, callers: callers, fromGuests: p.fromGuests, byHTTP: p.byHTTP,
	}
}

// callsTable has each call of package durable on each path. A cell is selected by the names of its row and its column.
func callsTable() table {
	return table{"calls", func(out io.Writer, wanted selection) error {
		program := sharedCounters()
		usual := shared(counterSetup{system: "imroute", program: program, guests: 2, admin: true}.start)
		onPostgres := shared(counterSetup{system: "postgres", program: program, admin: true, postgres: "-store"}.start)
		paths := []callPath{
			{name: "nodes", cluster: usual},
			{name: "guests", cluster: usual, fromGuests: true},
			{name: "HTTP", cluster: usual, byHTTP: true},
			{name: "PostgreSQL", cluster: onPostgres},
		}
		var cells []rateRow
		for _, c := range typedCalls {
			for _, p := range paths {
				load := c.load(p)
				if c.keys {
					load = load.withKeys()
				}
				if name := cellName(c, p); wanted(name) {
					cells = append(cells, rateRow{name: name, ours: load.side(p.cluster)})
				}
			}
		}
		if len(cells) == 0 {
			return nil
		}
		if err := printRateHeading(out, nil); err != nil {
			return err
		}
		var servers rig
		defer servers.stop()
		return printCalls(out, paths, cells, measureRates(&servers, cells))
	}}
}

func cellName(c typedCall, p callPath) string { return c.name + " via " + p.name }

func printCalls(out io.Writer, paths []callPath, cells []rateRow, outcomes []rounds.Outcome[result]) (err error) {
	texts := map[string]string{}
	for i, o := range outcomes {
		if o.Err != nil {
			texts[cells[i].name], err = "failed", errors.Join(err, o.Err)
			continue
		}
		rate, cpu := rounds.Summarize(figures(o.Sides[0], result.rate)), rounds.Summarize(figures(o.Sides[0], result.cpu))
		texts[cells[i].name] = fmt.Sprintf("%s (%s)", number(rate.Median), number(cpu.Median))
	}
	columns := []string{"per second (CPU µs)"}
	for _, p := range paths {
		columns = append(columns, p.name)
	}
	printRow := startTable(out, columns...)
	for _, c := range typedCalls {
		var row []string
		for _, p := range paths {
			row = append(row, texts[cellName(c, p)])
		}
		if slices.Max(row) != "" {
			printRow(append([]string{c.name}, row...)...)
		}
	}
	return err
}
