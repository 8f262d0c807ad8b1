package node

import (
	"reflect"
	"regexp"
	"runtime/debug"
	"strings"
)

func init() {
	info, ok := debug.ReadBuildInfo()
	if ok && Version == untagged {
		Version = moduleVersion(info, strings.TrimSuffix(reflect.TypeFor[Node]().PkgPath(), "/node"))
	}
}

// untagged begins the version of a build that is no release. The Makefile reads this line.
const untagged = "v0.11.0-dev"

// pseudoVersion matches what the go command records for a commit without a tag: its time and hash.
var pseudoVersion = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{12})(\+dirty)?$`)

// moduleVersion returns the version that the go command recorded for a module: the tag of the clone
// that was built, or the version that an importing program requires.
func moduleVersion(info *debug.BuildInfo, path string) string {
	const longest = 64 // that the table of nodes accepts
	for _, m := range append([]*debug.Module{&info.Main}, info.Deps...) {
		if m.Path != path {
			continue
		}
		if m.Replace != nil {
			m = m.Replace
		}
		if commit := pseudoVersion.FindStringSubmatch(m.Version); commit != nil {
			return untagged + "." + commit[1] + ".g" + commit[2] + strings.Replace(commit[3], "+", "-", 1)
		}
		if strings.HasPrefix(m.Version, "v") { // not empty or "(devel)"
			return m.Version[:min(len(m.Version), longest)]
		}
	}
	return untagged
}
