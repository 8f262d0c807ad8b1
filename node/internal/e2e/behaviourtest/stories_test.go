//go:build long

package behaviourtest

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"imroute/node/internal/testkit/release"
	"imroute/testdata/tier"
)

// corrected has the stories of 0.3.0 that expect a wrong result, each with the words by
// which docs/changelog.md lists the correction. A key is a pattern for "go test -skip".
var corrected = map[string]string{
	"^TestLogins$/^token$":  "a forbidden or oversized publish of MQTT 3.1.1",
	"^TestLimits$/^packet$": "a forbidden or oversized publish of MQTT 3.1.1",

	"^TestEmbeddedStore$/^MQTT_3.1_is_refused": "a client of MQTT 3.1",
}

// racingStory subscribes right after a stored message, and expects not to get it, although a node may hear of it
// later. That can fail both tries. From 0.4.0 on, the story sends that message to another group.
const racingStory = "^TestThreeNodes$/^stored_group_messages$"

// released says where a release has its stories.
type released struct {
	number, commit string
	mqtt           string // the folder above the suites for MQTT
	examples       string
	chat           string // edits, streams and rooms; "": not run
	corrected      map[string]string
}

var releases = []released{
	{"0.3.0", release.Format3, "./node/internal/mqtt", "./node/internal/examplestest", "", corrected},
	{"0.4.0", release.Format4, "./node/internal/mqtt", "./node/internal/examplestest", "", nil},
	{"0.5.0", release.Format5, "./node/internal/e2e", "./node/internal/e2e/examplestest", "./node/internal/e2e/chattest", nil},
	{"0.6.0", release.Format6, "./node/internal/e2e", "./node/internal/e2e/examplestest", "./node/internal/e2e/chattest", nil},
	{"0.7.0", release.Format7, "./node/internal/e2e", "./node/internal/e2e/examplestest", "./node/internal/e2e/chattest", nil},
}

// shellStories are those in testdata/script that are about clients and back ends.
const shellStories = "TestScripts/^(3_talk|9_groups|a2_stored|a4_tenants|a8_control|d1_http|e[345]_.*|s6_chat|s8_services|store_quota)$"

func TestStoriesOfReleases(t *testing.T) {
	tier.Long(t, "runs the tests of releases")
	for _, r := range releases {
		t.Run(r.number, func(t *testing.T) { storiesOf(t, r) })
	}
}

func storiesOf(t *testing.T, r released) {
	dir := workspace(t, r.commit)
	skip := strings.Join(append(slices.Sorted(maps.Keys(r.corrected)), "^$"), "|")
	if r.commit == release.Format3 {
		skip += "|" + racingStory
	}
	stories := func(name, pkg, run string) {
		t.Run(name, func(t *testing.T) { releasedTests(t, dir, "-run", run, "-skip", skip, pkg) })
	}
	// These run one story at a time and mostly wait, so they run beside the others.
	var beside sync.WaitGroup
	beside.Go(func() {
		stories("MQTT's logins and limits", r.mqtt+"/fronttest", ".")
		stories("MQTT beside the SDKs", r.mqtt+"/clustertest", ".")
	})
	stories("imctl and HTTP", "./cli", shellStories)
	stories("MQTT's standards", r.mqtt+"/conformance", ".")
	stories("clients in Python and Java", r.examples, "^Test(Python|Java)Client$")
	if r.chat != "" {
		stories("chats of Go programs and back ends", r.chat, ".")
	}

	// A page may have bundled the old SDK, or load today's from a node. Go programs have today's.
	const sdkStories = "^Test(BothSDKs|Inbox|InboxRaces|ListLimit)$"
	stories("the old JavaScript SDK", "./node/web", sdkStories)
	beside.Wait() // no build may see the file change
	copyFile(t, filepath.Join(today, "node/web/imroute.js"), filepath.Join(dir, "node/web/imroute.js"))
	stories("today's JavaScript SDK", "./node/web", sdkStories)
}

func TestCorrectionsAreListed(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(today, "docs/changelog.md"))
	check(t, err)
	for story, words := range corrected {
		if !strings.Contains(string(page), words) {
			t.Errorf("%s is left out, but docs/changelog.md does not say %q", story, words)
		}
	}
}
