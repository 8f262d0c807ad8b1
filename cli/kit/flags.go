package kit

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
)

// readAsTyped makes the flags of a command, and of those below it, read values as people type them.
// It goes by their type and, for text and lists, by the kind that package flagkind has given them.
func readAsTyped(c *cobra.Command) {
	c.Flags().VisitAll(wrapFlag)
	c.PersistentFlags().VisitAll(wrapFlag)
	for _, sub := range c.Commands() {
		readAsTyped(sub)
	}
}

func wrapFlag(f *pflag.Flag) {
	switch f.Value.(type) {
	case typedValue, *listValue, Lifetime:
		return
	}
	declared := flagkind.Of(f)
	switch kind := f.Value.Type(); {
	case kind == "duration":
		f.Value = typedValue{Value: f.Value, plain: plainDuration}
	case kind == "bool":
		f.Value = typedValue{Value: f.Value, plain: plainBool}
	case strings.HasPrefix(kind, "int"), strings.HasPrefix(kind, "uint"):
		f.Value = typedValue{Value: f.Value, plain: plainNumber, want: "want a whole number in range, without separators, such as 5000"}
	case declared == flagkind.IsFile, declared == flagkind.IsFolder:
		f.Value = typedValue{Value: f.Value, plain: ExpandHome}
	case kind == "stringSlice":
		f.Value = &listValue{sliceValue: f.Value.(sliceValue), kind: declared}
	default:
		return
	}
	// pflag recognises these defaults as empty only on its own types, and would print them.
	if f.DefValue == "0s" || f.DefValue == "[]" {
		f.DefValue = ""
	}
}

// typedValue gives pflag's value the plain form of what was typed.
type typedValue struct {
	pflag.Value
	plain func(string) (string, error)
	want  string // replaces the error of Value, if not empty
}

func (v typedValue) Set(text string) error {
	text, err := v.plain(text)
	if err != nil {
		return err
	}
	err = v.Value.Set(text)
	if err != nil && v.want != "" {
		return errors.New(v.want)
	}
	return err
}

func plainDuration(text string) (string, error) {
	d, err := ParseDuration(text)
	return d.String(), err
}

func plainBool(text string) (string, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "y", "on", "1":
		return "true", nil
	case "false", "f", "no", "n", "off", "0":
		return "false", nil
	}
	return "", errors.New("want true or false")
}

var leadingZeros = regexp.MustCompile(`^0+(\d)`)

// plainNumber drops leading zeros, with which pflag would read 010 as eight.
func plainNumber(text string) (string, error) {
	return leadingZeros.ReplaceAllString(strings.TrimSpace(text), "$1"), nil
}

// ExpandHome replaces a leading ~ by the home folder. A shell does not do that after "=", and
// nothing does in a configuration file. A path that exists as it is written stays, because it may
// be the data folder of a node.
func ExpandHome(path string) (string, error) {
	rest, found := strings.CutPrefix(path, "~")
	if !found || rest != "" && !os.IsPathSeparator(rest[0]) {
		return path, nil
	}
	if _, err := os.Lstat(path); err == nil {
		return path, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", err
	}
	return filepath.Join(home, rest), nil
}

// ListOfNames marks list flags whose items may contain spaces. The items of other lists, such as
// addresses, are also separated by spaces and semicolons.
func ListOfNames(f *pflag.FlagSet, flags ...string) {
	for _, name := range flags {
		flagkind.Declare(f, name, flagkind.IsNames)
	}
}

// givenSecrets names the flags of the command line that hold secrets.
func givenSecrets(cmd *cobra.Command) string {
	var names []string
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if flagkind.Of(f) == flagkind.IsSecret {
			names = append(names, "--"+f.Name)
		}
	})
	return strings.Join(names, " and ")
}

// checkProtective refuses a protective flag that the command line gives without a value.
func checkProtective(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if flagkind.IsProtective(f) && flagkind.IsEmpty(f) {
			err = Usage("give it a value, or leave the flag out", "--%s is empty", f.Name)
		}
	})
	return err
}

type sliceValue interface {
	pflag.Value
	pflag.SliceValue
}

// listValue reads items that are separated by commas or line ends. pflag alone would silently drop
// all lines but the first.
type listValue struct {
	sliceValue
	kind  flagkind.Kind
	given bool // the default has been replaced
}

func (v *listValue) Set(text string) error {
	items, err := v.kind.Split(text)
	if err != nil {
		return err
	}
	if v.given {
		items = slices.Concat(v.GetSlice(), items)
	}
	v.given = true
	return v.Replace(items)
}
