package kit

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"
)

// Size is a flag with a number of bytes. The user may add a unit, such as MB or GiB.
type Size[T uint32 | uint64 | int] struct{ To *T }

// Set implements pflag.Value.
func (s Size[T]) Set(text string) error {
	n, err := humanize.ParseBytes(text)
	switch {
	// The parser skips commas, so it would read 1,5GB as 15 GB.
	case err != nil || strings.Contains(text, ","):
		return errors.New("want a size such as 4096, 1.5MB or 2GiB")
	case T(n) < 0 || uint64(T(n)) != n:
		return errors.New("this size is too large")
	}
	*s.To = T(n)
	return nil
}

// String implements pflag.Value.
func (s Size[T]) String() string { return fmt.Sprint(*s.To) }

// Type implements pflag.Value.
func (Size[T]) Type() string { return "size" }
