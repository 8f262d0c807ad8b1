package scenario

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

func TestTheProtocolPageNamesOnlyScenariosThatExist(t *testing.T) {
	page, err := os.ReadFile(root + "docs/reference/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	views, err := os.ReadFile(root + "testdata/scenarios/inbox/README.md")
	if err != nil {
		t.Fatal(err)
	}
	mentions := regexp.MustCompile(`\*Scenarios? [^*]+\*`).FindAllString(string(page)+string(views), -1)
	if len(mentions) == 0 {
		t.Fatal("the page names no scenario")
	}
	names := regexp.MustCompile("`([^`]+)`")
	for _, mention := range mentions {
		for _, name := range names.FindAllStringSubmatch(mention, -1) {
			if files, _ := filepath.Glob(root + "testdata/scenarios/*/" + name[1] + ".txt"); len(files) == 0 {
				t.Errorf("the page names the scenario %s, which does not exist", name[1])
			}
		}
	}
}
