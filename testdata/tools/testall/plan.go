package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const (
	// Most tests wait for clusters, so more packages run at once than there are cores.
	plainFlags = "CGO_ENABLED=0 -p 4 -timeout 60m"

	// The race detector needs cgo. By default, it waits a second at the end of each process.
	raceFlags = "CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 -race -timeout 2h"

	// This tag spares the race detector a minute of compiling Pebble's C code.
	longRaceTags = "-tags long,pebblegozstd"
)

// plan returns the runs of some tiers, and of some suites of the third tier.
func plan(packages []testPackage, names []string) (runs []string, err error) {
	var chosen []string
	for _, name := range names {
		switch {
		case name == "quick":
			runs = append(runs, firstTier(packages))
		case name == "ci":
			runs = append(runs, secondTier(packages)...)
		case name == "long":
			chosen = suiteNames()
		case name == "rest-with-race":
			runs = append(runs, restWithRace(packages)...)
		case slices.Contains(suiteNames(), name):
			chosen = append(chosen, name)
		default:
			return nil, fmt.Errorf("there is no suite %q; choose from: %s", name, strings.Join(suiteNames(), " "))
		}
	}
	return append(runs, thirdTier(packages, chosen)...), nil
}

// firstTier leaves out the packages that have no test in it, so that Go neither compiles nor links them.
func firstTier(packages []testPackage) string {
	dirs := slices.Clone(longestQuick)
	for _, p := range packages {
		if _, inSuite := placeOf(p.dir); inSuite && p.tier == 1 && !slices.Contains(dirs, p.dir) {
			dirs = append(dirs, p.dir)
		}
	}
	return run(plainFlags, dirs)
}

// secondTier leaves out the tests that the first tier has run in full.
func secondTier(packages []testPackage) []string {
	var dirs, tests []string
	for _, p := range byRank(packages) {
		if len(p.secondTier()) > 0 {
			dirs, tests = append(dirs, p.dir), append(tests, p.secondTier()...)
		}
	}
	only := "-run ^(" + strings.Join(tests, "|") + ")$"
	return []string{run(plainFlags+" -tags ci "+only, dirs), run(raceFlags+" -short", raceInCI)}
}

func thirdTier(packages []testPackage, names []string) (runs []string) {
	race, plain, bulk := partition(packages, names)
	for _, p := range packages {
		if p.virtual && slices.Contains(race, p.dir) {
			plain = append(plain, p.dir)
		}
	}
	if len(race) > 0 {
		runs = append(runs, run(raceFlags+" "+longRaceTags+" -skip "+bulkTests, race))
	}
	if len(plain) > 0 {
		runs = append(runs, run("CGO_ENABLED=0 -timeout 60m -tags long", plain))
	}
	if len(bulk) > 0 {
		runs = append(runs, run(plainFlags+" -tags long -run "+bulkTests, bulk))
	}
	return runs
}

// restWithRace has the race detector for the tests that the third tier runs without it.
func restWithRace(packages []testPackage) []string {
	_, plain, bulk := partition(packages, suiteNames())
	const flags = raceFlags + " " + longRaceTags
	return []string{run(flags, plain), run(flags+" -run "+bulkTests, bulk)}
}

// partition returns the packages of some suites by the way in which they run.
func partition(packages []testPackage, names []string) (race, plain, bulk []string) {
	for _, p := range byRank(packages) {
		switch place, _ := placeOf(p.dir); {
		case !slices.Contains(names, place.suite):
		case !place.race:
			plain = append(plain, p.dir)
		case slices.Contains(bulkPackages, p.dir):
			race, bulk = append(race, p.dir), append(bulk, p.dir)
		default:
			race = append(race, p.dir)
		}
	}
	return race, plain, bulk
}

func byRank(packages []testPackage) []testPackage {
	return slices.SortedStableFunc(slices.Values(packages), func(a, b testPackage) int {
		first, _ := placeOf(a.dir)
		second, _ := placeOf(b.dir)
		return cmp.Compare(first.rank, second.rank)
	})
}

func run(flags string, packages []string) string {
	return flags + " " + strings.Join(packages, " ")
}
