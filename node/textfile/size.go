package textfile

import (
	"errors"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

// ParseSize reads a number of bytes as flags and files give it: 4096, 1.5MB, 2 GiB or 512Mi.
func ParseSize(text string) (uint64, error) {
	text = strings.TrimSpace(text)
	n, err := humanize.ParseBytes(text)
	if err != nil {
		n, err = strconv.ParseUint(text, 0, 64) // 0x1000, 1_000
	}
	// The parser would read 1,5GB as 15 GB, and 100.000 as 100 bytes.
	hasUnit := strings.Trim(text, "0123456789. bB") != ""
	if err != nil || strings.Contains(text, ",") || strings.Contains(text, ".") && !hasUnit {
		return 0, errors.New("want a size such as 4096, 1.5MB or 2GiB")
	}
	return n, nil
}
