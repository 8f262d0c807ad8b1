package main

import (
	"slices"
	"strings"
)

// suite is a part of the third tier. A pattern is a folder, or with "/..." also the folders below it.
type suite struct {
	name  string
	race  []string
	plain []string // run without the race detector
}

const (
	e2e     = "./node/internal/e2e/"
	history = "./node/internal/history"
)

// suites assigns each package to the first suite that matches it. The plain packages take two to five
// times as long with the race detector, and other tests run the same code under it. Virtual time may
// also crash it (golang/go issue 78156).
var suites = []suite{
	{name: "packages", race: []string{"./cli/internal/dist", "./cli/deploy"}},
	{name: "cli", plain: []string{"./cli"}, race: []string{"./cli/..."}},
	{name: "processes", plain: []string{"./node/nodetest", "./testdata/fixedorder"}},
	{name: "web", plain: []string{"./node/web/..."}},
	{name: "sdks", plain: []string{"./node/client/jvm/...", "./node/client/dart/...", e2e + "pythontest", e2e + "openapitest"}},
	{name: "releases", plain: []string{e2e + "behaviourtest", e2e + "upgradetest"}},
	{
		name:  "store",
		plain: []string{history + "/contracttest", e2e + "movetest", history + "/nostore", history + "/homes", history + "/ledger", history + "/embedded", history},
		race:  []string{e2e + "storetest", e2e + "chattest", e2e + "restoretest", e2e + "disktest", e2e + "clocktest", history + "/...", "./node/keep"},
	},
	{name: "guides", plain: []string{e2e + "examplestest", e2e + "guidestest"}, race: []string{e2e + "proxiestest"}},
	{
		name: "mqtt",
		race: []string{e2e + "conformance", e2e + "fronttest", e2e + "clustertest", e2e + "logintest", "./node/internal/mqtt/..."},
	},
	{name: "policy", plain: []string{e2e + "limitstest", e2e + "doortest"}, race: []string{e2e + "accesstest", "./node/internal/access/...", "./node/auth"}},
	{
		name:  "core",
		plain: append([]string{e2e + "replaytest", "./node/model"}, helpers...),
		race:  []string{"./node/...", "./mesh/...", "./raftfsm/..."},
	},
}

// helpers are the packages with tests that "./..." leaves out.
var helpers = []string{"./testdata/pgo", "./testdata/pgrig", "./testdata/ports", "./testdata/testall", "./testdata/testcluster", "./testdata/tier", "./testdata/wait"}

// raceInCI are the core's packages, whose quick tests the second tier repeats under the race detector.
var raceInCI = []string{
	"./raftfsm/...", "./mesh/...", "./node/gateway", "./node/own", "./node/lead", "./node/quorum", "./node/route",
	"./node/topic", "./node/presence",
}

// bulkTests push a large volume through one node. The rest of their packages has the race detector.
const bulkTests = "^Test(SmallDisk|MoreRetainedTopicsThanAQueueTakes|LimitOfSubscriptions)$"

var bulkPackages = []string{e2e + "storetest", e2e + "fronttest", e2e + "clustertest"}

// place is where a package stands in the table of suites.
type place struct {
	suite string
	race  bool
	rank  int // of the pattern. The longest packages come first, so that none runs alone at the end
}

func placeOf(dir string) (p place, found bool) {
	for _, s := range suites {
		for i, pattern := range slices.Concat(s.plain, s.race) {
			if p.rank++; matches(pattern, dir) {
				p.suite, p.race = s.name, i >= len(s.plain)
				return p, true
			}
		}
	}
	return p, false
}

func matches(pattern, dir string) bool {
	root, below := strings.CutSuffix(pattern, "/...")
	return dir == root || below && strings.HasPrefix(dir, root+"/")
}

func suiteNames() (names []string) {
	for _, s := range suites {
		names = append(names, s.name)
	}
	return names
}
