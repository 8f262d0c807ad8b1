package node

import (
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

// betweenNodes are the codes that a node retries or translates, so that no call of a user returns them.
var betweenNodes = []wire.Code{wire.NotOwner, wire.NotLeader, wire.NotMember, wire.BadIncarnation, wire.NotReady}

func TestEachCodeOfAFailureHasAnErrorValue(t *testing.T) {
	ofClient := submatches(t, "client/errors.go", `(Err\w+) error = &wire\.Error\{Code: wire\.(\w+)\}`)
	ofNode := submatches(t, "errors.go", `(Err\w+) = client\.(Err\w+)`)
	for code := range wire.Code(math.MaxUint16) {
		failure := code.IsRefusal() || code == wire.Timeout || code == wire.Unknown
		if !failure || strings.HasPrefix(code.String(), "code_") || slices.Contains(betweenNodes, code) {
			continue
		}
		name := ofClient[strings.ReplaceAll(code.String(), "_", "")]
		endsASession := code >= wire.Bye && code < wire.OK
		switch {
		case name == "":
			t.Errorf("package client has no error for %v", code)
		case !endsASession && ofNode[strings.ToLower(name)] != name:
			t.Errorf("package node lacks client.%s", name)
		}
	}
}

// submatches maps the second group of each match in a file, in lower case, to the first.
func submatches(t *testing.T, file, pattern string) map[string]string {
	t.Helper()
	source, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(source), -1) {
		found[strings.ToLower(m[2])] = m[1]
	}
	return found
}
