package kit

import (
	"errors"
	"fmt"

	"imroute/node/textfile"
)

// Size is a flag with a number of bytes. The user may add a unit, such as MB or GiB.
type Size[T uint32 | uint64 | int] struct{ To *T }

// Set implements pflag.Value.
func (s Size[T]) Set(text string) error {
	n, err := textfile.ParseSize(text)
	if err != nil {
		return err
	}
	if T(n) < 0 || uint64(T(n)) != n {
		return errors.New("this size is too large")
	}
	*s.To = T(n)
	return nil
}

// String implements pflag.Value.
func (s Size[T]) String() string { return fmt.Sprint(*s.To) }

// Type implements pflag.Value.
func (Size[T]) Type() string { return "size" }
