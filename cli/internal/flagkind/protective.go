package flagkind

import (
	"strings"

	"github.com/spf13/pflag"
)

const protectiveKey = "imctl-protective"

// Protective marks flags without which something is less protected. An empty value of such a flag is
// refused, because it usually comes from a variable or a template that was not filled in.
func Protective(f *pflag.FlagSet, names ...string) {
	for _, name := range names {
		if err := f.SetAnnotation(name, protectiveKey, []string{}); err != nil {
			panic(err)
		}
	}
}

// IsProtective reports whether Protective has marked a flag.
func IsProtective(f *pflag.Flag) bool {
	_, marked := f.Annotations[protectiveKey]
	return marked
}

// IsEmpty reports whether a flag has no text, or its list no item.
func IsEmpty(f *pflag.Flag) bool {
	if list, is := f.Value.(pflag.SliceValue); is {
		return len(list.GetSlice()) == 0
	}
	return strings.TrimSpace(f.Value.String()) == ""
}
