//go:build ci || long

package tier

import "testing"

// The build constraint does not depend on this package, so this test notices if the tags are not found.
func TestTagsAreFound(t *testing.T) {
	if RunsCI() == testing.Short() {
		t.Errorf("RunsCI is %t", RunsCI())
	}
}
