package textfile

import (
	"encoding/json/jsontext"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestItemReaderBoundsEachItem(t *testing.T) {
	const limit = 1000
	fits := `"` + strings.Repeat("x", limit-2) + `"`
	input := strings.NewReader(strings.Repeat(fits, 50) + `"` + strings.Repeat("x", 100*limit))
	items := NewItemReader(input, limit)
	values := jsontext.NewDecoder(items)
	for i := range 50 {
		items.Next()
		if _, err := values.ReadValue(); err != nil {
			t.Fatalf("item %d: %v", i, err)
		}
	}
	items.Next()
	_, err := values.ReadValue()
	if !errors.Is(JSONError(err), TooLargeError{limit}) || input.Len() < 97*limit {
		t.Errorf("%v, with %d bytes left", err, input.Len())
	}
}

func TestItemReaderPassesTheEnd(t *testing.T) {
	if b, err := io.ReadAll(NewItemReader(strings.NewReader("four"), 4)); string(b) != "four" || err != nil {
		t.Errorf("%q, %v", b, err)
	}
}

func TestLargeFileIsNotRead(t *testing.T) {
	const limit = 64 << 20
	path := filepath.Join(t.TempDir(), "large")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, limit+1)); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := ReadBytes(path, limit)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; err == nil || used > limit/8 {
		t.Errorf("%v, after %d bytes were allocated", err, used)
	}
}
