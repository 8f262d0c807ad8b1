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
	e2e   = "./node/internal/test/e2e/"
	store = "./node/internal/store"
)

// suites assigns each package to the first suite that matches it. The plain packages take two to five
// times as long with the race detector, and other tests run the same code under it. Virtual time may
// also crash it (golang/go issue 78156).
var suites = []suite{
	{
		name:  "cli",
		plain: []string{"./cli", e2e + "examplestest", e2e + "guidestest", "./docs/examples/shop/sales"},
		race:  []string{"./cli/internal/dist", "./cli/deploy", "./cli/...", e2e + "proxiestest"},
	},
	{
		name:  "processes",
		plain: []string{"./node/internal/test/faults", "./node/internal/test/fixedorder", e2e + "behaviourtest", e2e + "upgradetest"},
	},
	{
		name:  "sdks",
		plain: []string{e2e + "webtest", "./node/web/...", "./node/client/jvm/...", "./node/client/dart/...", e2e + "pythontest", e2e + "openapitest"},
	},
	{
		name:  "store",
		plain: []string{store + "/contracttest", e2e + "movetest", "./node/internal/base/nostore", store + "/drivers", store + "/mqttstate", store + "/embedded", store},
		race:  []string{e2e + "storetest", e2e + "chattest", e2e + "restoretest", e2e + "disktest", e2e + "clocktest", store + "/..."},
	},
	{
		name: "mqtt",
		race: []string{e2e + "conformance", e2e + "mqttclienttest", e2e + "mqttclustertest", e2e + "mqttlogintest", "./node/internal/mqtt/..."},
	},
	{
		name: "core",
		plain: []string{
			e2e + "limitstest", e2e + "doortest", e2e + "replaytest", "./node/internal/test/model", "./node/internal/test/kit/testcluster",
			"./testdata/kit/...", "./testdata/tools/pgo", "./testdata/tools/ranking", "./testdata/tools/rounds", "./testdata/tools/testall",
		},
		race: []string{e2e + "accesstest", "./node/...", "./mesh/...", "./raftfsm/..."},
	},
}

// longestQuick start first in the first tier, so that none of them runs alone at the end.
var longestQuick = []string{"./cli", "./node/internal/gateway", "./raftfsm/raftgroup", "./mesh"}

// raceInCI are the core's packages, whose quick tests the second tier repeats under the race detector.
var raceInCI = []string{
	"./raftfsm/...", "./mesh/...", "./node/internal/gateway", "./node/internal/routing/ownership", "./node/internal/routing/leader", "./node/internal/routing/quorum", "./node/internal/routing",
	"./node/internal/routing/topic", "./node/internal/routing/presence",
}

// bulkTests push a large volume through one node. The rest of their packages has the race detector.
const bulkTests = "^Test(SmallDisk|MoreRetainedTopicsThanAQueueTakes|LimitOfSubscriptions)$"

var bulkPackages = []string{e2e + "storetest", e2e + "mqttclienttest", e2e + "mqttclustertest"}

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
