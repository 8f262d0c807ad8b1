//go:build linux

package examplestest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

// notForClients are the codes that only other nodes or the HTTP API receive.
var notForClients = []wire.Code{wire.Accepted, wire.NotOwner, wire.NotLeader, wire.NotMember, wire.BadIncarnation, wire.NotReady}

// The authors of clients copy the codes from the protocol page.
func TestProtocolPageHasEveryCode(t *testing.T) {
	_, table, _ := strings.Cut(readText(t, root+"/docs/reference/protocol.md"), "\n### Codes\n")
	table, _, _ = strings.Cut(table, "\n#")
	codes := 0
	for code := wire.Delivered; code != 0; code++ { // until the number wraps around
		if strings.HasPrefix(code.String(), "code_") || slices.Contains(notForClients, code) {
			continue
		}
		codes++
		entry := fmt.Sprintf(" %d `%s`", code, code)
		if !regexp.MustCompile(`(?m)^\| ` + "`" + code.Class().String() + "`.*" + entry).MatchString(table) {
			t.Errorf("the table of codes lacks%s in a row of the class %s", entry, code.Class())
		}
	}
	if listed := regexp.MustCompile(" \\d+ `\\w+`").FindAllString(table, -1); len(listed) != codes {
		t.Errorf("the table has %d codes, but clients receive %d: %s", len(listed), codes, listed)
	}
}
