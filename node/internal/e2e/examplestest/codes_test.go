//go:build linux

package examplestest

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"imroute/mesh/wire"
)

// The authors of clients copy the codes from the protocol page.
func TestProtocolPageHasEveryCode(t *testing.T) {
	page := readText(t, root+"/docs/reference/protocol.md")
	for code := wire.Delivered; code <= wire.OK; code++ {
		if strings.HasPrefix(code.String(), "code_") || code == wire.NotOwner || code == wire.Accepted {
			continue // not assigned, or never in a frame to a client
		}
		entry := fmt.Sprintf(" %d `%s`", code, code)
		if !regexp.MustCompile(`(?m)^\| ` + "`" + code.Class().String() + "`.*" + entry).MatchString(page) {
			t.Errorf("the table of codes lacks%s in a row of the class %s", entry, code.Class())
		}
	}
}
