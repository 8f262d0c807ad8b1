// Package flagkind defines the flags that take text, each with a kind. The kind decides how a value
// is read on the command line, in a variable and in the configuration file. Numbers, durations,
// sizes and switches need no kind, because their type says how to read them.
package flagkind

import "github.com/spf13/pflag"

// Kind says what the text of a flag stands for.
type Kind string

const (
	IsText      Kind = "text"      // taken as it is written
	IsSecret    Kind = "secret"    // text that no error may quote
	IsFile      Kind = "file"      // a path on this machine
	IsFolder    Kind = "folder"    // likewise
	IsNames     Kind = "names"     // a list whose items may contain spaces and semicolons
	IsAddresses Kind = "addresses" // a list whose items are also separated by spaces and semicolons
	IsKeywords  Kind = "keywords"  // a list of fixed words, separated like addresses
)

const (
	kindKey    = "imctl-kind"
	settingKey = "imctl-setting"
)

// Of returns the kind of a flag, or "" if it has none.
func Of(f *pflag.Flag) Kind {
	if kind := f.Annotations[kindKey]; kind != nil {
		return Kind(kind[0])
	}
	return ""
}

// Declare gives a kind to a flag that exists.
func Declare(f *pflag.FlagSet, name string, kind Kind) {
	_ = f.SetAnnotation(name, kindKey, []string{string(kind)}) // the flag exists
}

// Text defines a flag whose value is taken as it is written, such as a name or a URL.
func Text(f *pflag.FlagSet, to *string, name, value, usage string) {
	f.StringVar(to, name, value, usage)
	Declare(f, name, IsText)
}

// Secret defines a flag whose value is or contains a password, a token or a key.
func Secret(f *pflag.FlagSet, to *string, name, usage string) {
	f.StringVar(to, name, "", usage)
	Declare(f, name, IsSecret)
}

// File defines a flag with the path of a file on this machine.
func File(f *pflag.FlagSet, to *string, name, usage string) {
	f.StringVar(to, name, "", usage)
	Declare(f, name, IsFile)
}

// Folder defines a flag with the path of a folder on this machine.
func Folder(f *pflag.FlagSet, to *string, name, value, usage string) {
	f.StringVar(to, name, value, usage)
	Declare(f, name, IsFolder)
}

// Names defines a list of names that users choose, such as groups or topic filters.
func Names(f *pflag.FlagSet, to *[]string, name, usage string) {
	f.StringSliceVar(to, name, nil, usage)
	Declare(f, name, IsNames)
}

// Addresses defines a list of addresses, hosts, networks or origins.
func Addresses(f *pflag.FlagSet, to *[]string, name, usage string) {
	f.StringSliceVar(to, name, nil, usage)
	Declare(f, name, IsAddresses)
}

// Keywords defines a list of words that imroute defines, such as scopes or events.
func Keywords(f *pflag.FlagSet, to *[]string, name, usage string) {
	f.StringSliceVar(to, name, nil, usage)
	Declare(f, name, IsKeywords)
}

// SameSetting declares that the flag name gives the same setting as the flag main, as --secret-file
// does for --secret. A source that has either one overrides both in weaker sources.
func SameSetting(f *pflag.FlagSet, name, main string) {
	_ = f.SetAnnotation(name, settingKey, []string{main}) // the flag exists
}

// Setting returns one name for all flags that give the same setting.
func Setting(f *pflag.Flag) string {
	if main := f.Annotations[settingKey]; main != nil {
		return main[0]
	}
	return f.Name
}
