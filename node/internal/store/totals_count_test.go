package store

import (
	"bytes"
	"testing"
)

func TestNewKindCountsOnlyItsOwnEntries(t *testing.T) {
	for _, keys := range talliedRanges("job-", Keys{[]byte{0}, afterAllEntries}) {
		if !bytes.HasSuffix(keys.From, []byte("\x00job-")) || !bytes.Equal(keys.To, Under(keys.From).To) {
			t.Errorf("the count reads %q", keys)
		}
	}
}
