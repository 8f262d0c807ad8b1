package behaviourtest

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"imroute/node/internal/test/kit/release"
	"imroute/testdata/kit/tier"
)

// outdated has the stories that expect something that has changed on purpose, each with words of its
// line in the changelog. A key is a pattern for "go test -skip".
var outdated = map[string]string{
	"^TestHTTPRequestNeedsItsFeatureLevel$":      "serves only at feature level 17 or above",
	"^TestTraceIsNotStoredBelowItsFeatureLevel$": "serves only at feature level 17 or above",
	"^TestIDThatServesOnlyHTTPSaysWhyItRefuses$": "the text of its holder's refusal",

	"^TestSecondCommitChangesNothing$":      "Every failed write now releases the id",
	"^TestFullQuotaLosesNoState$":           "Every failed write now releases the id",
	"^TestStateFollowsItsID$":               "Every failed write now releases the id",
	"^TestWriteInDoubtCostsTheID$":          "no longer ends with its context",
	"^TestHolderOutlastsItsEmptyState$":     "It is now released before that command returns",
	"^TestOperatorRetriesAndDiscards$":      "expect `conversation` and `time` to be absent from some",
	"^TestIDFindsWhatItHasStoredForItself$": "stayed `waiting`, and could be cancelled",
}

// shellStories are those in testdata/script that are about clients and back ends.
const shellStories = "TestScripts/^(3_talk|9_groups|a2_stored|a8_control|d1_http|e[345]_.*|s6_chat|s8_services|store_quota)$"

func TestStoriesOfTheLastRelease(t *testing.T) {
	tier.Long(t, "runs the tests of a release")
	const e2e = "./node/internal/test/e2e/" // in the release
	dir := workspace(t, release.Last)
	skip := strings.Join(append(slices.Sorted(maps.Keys(outdated)), "^$"), "|")
	stories := func(name, pkg, run string) {
		t.Run(name, func(t *testing.T) { releasedTests(t, dir, "-run", run, "-skip", skip, pkg) })
	}
	// These run one story at a time and mostly wait, so they run beside the others.
	var beside sync.WaitGroup
	beside.Go(func() {
		stories("MQTT's logins and limits", e2e+"mqttclienttest", ".")
		stories("MQTT beside the SDKs", e2e+"mqttclustertest", ".")
	})
	stories("imctl and HTTP", "./cli", shellStories)
	stories("MQTT's standards", e2e+"conformance", ".")
	stories("chats of Go programs and back ends", e2e+"chattest", ".")
	stories("ids of Go programs", e2e+"gatewaytest", ".")

	// A page may have bundled the old SDK, or load today's from a node. Go programs have today's.
	const sdkStories = "^Test(Inbox|InboxRaces|InboxOffline|ListLimit)$"
	stories("the old JavaScript SDK", e2e+"webtest", sdkStories)
	beside.Wait() // no build may see the file change
	copyFile(t, filepath.Join(today, "node/web/imroute.js"), filepath.Join(dir, "node/web/imroute.js"))
	stories("today's JavaScript SDK", e2e+"webtest", sdkStories)
}

func TestOutdatedStoriesAreInTheChangelog(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(today, "docs/changelog.md"))
	check(t, err)
	for story, words := range outdated {
		if !strings.Contains(string(page), words) {
			t.Errorf("%s is left out, but docs/changelog.md does not say %q", story, words)
		}
	}
}
