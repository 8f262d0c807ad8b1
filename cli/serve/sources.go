package serve

import (
	"fmt"
	"log/slog"
	"regexp"
	"strings"

	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
	"imroute/cli/kit"
)

// envPrefix begins the variables that set flags: IMROUTE_CLIENT_WS sets --client-ws.
const envPrefix = "IMROUTE_"

// sources sets the flags of a node from the environment and from the configuration file. The
// command line wins over the environment, and that wins over the file.
type sources struct {
	flags *pflag.FlagSet
	env   func(name string) (value string, set bool)
	taken map[string]bool   // settings that a stronger source has given
	lines []string          // of the configuration file
	files map[string]string // by flag: the file from which a variable with _FILE has given its value
	keys  map[string]bool   // of the configuration file
}

func newSources(flags *pflag.FlagSet, env func(string) (string, bool)) *sources {
	s := &sources{flags: flags, env: env, taken: map[string]bool{}, files: map[string]string{}, keys: map[string]bool{}}
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Changed {
			s.taken[flagkind.Setting(f)] = true
		}
	})
	return s
}

// overridden reports whether a stronger source has given the setting of a flag.
func (s *sources) overridden(f *pflag.Flag) bool { return s.taken[flagkind.Setting(f)] }

// mentions reports whether the file or the environment names a flag, even with an empty value.
func (s *sources) mentions(flag string) bool {
	_, set := s.env(variableOf(flag))
	return set || s.keys[flag]
}

// set gives a flag the value that text has on the command line. It does not call FlagSet.Set,
// because the flag must not count as given there.
func set(f *pflag.Flag, text string) error {
	list, is := f.Value.(pflag.SliceValue)
	if !is {
		return f.Value.Set(text)
	}
	items, err := flagkind.Of(f).Split(text)
	if err != nil {
		return err
	}
	return list.Replace(items)
}

func (s *sources) readEnvironment() error {
	var all []*pflag.Flag
	s.flags.VisitAll(func(f *pflag.Flag) {
		if f.Name == "config" || !notInFile[f.Name] {
			all = append(all, f)
		}
	})
	var given []string
	for _, f := range all {
		name, value, err := s.variable(f)
		if err == nil && value != "" {
			err = set(f, value)
			given = append(given, flagkind.Setting(f))
		}
		if err != nil {
			return kit.Fail("config", "the variable sets --"+f.Name+" of \"node start\"", "%s: %w", name, err)
		}
	}
	for _, name := range given {
		s.taken[name] = true
	}
	return nil
}

// warnOfTypos names variables that almost set a flag. Others are none of its business: Kubernetes
// makes many with this prefix for a Service named imroute.
func (s *sources) warnOfTypos(environ []string, log *slog.Logger) {
	for _, entry := range environ {
		name, _, _ := strings.Cut(entry, "=")
		rest, ours := strings.CutPrefix(name, envPrefix)
		flag := strings.TrimSuffix(strings.ToLower(strings.ReplaceAll(rest, "_", "-")), "-file")
		if !ours || s.flags.Lookup(flag) != nil || fromKubernetes.MatchString(rest) {
			continue
		}
		if best := kit.NearestFlag(flag, s.flags); best != "" {
			log.Warn("a variable sets no flag", "name", name, "hint", "did you mean "+variableOf(best)+"?")
		}
	}
}

var fromKubernetes = regexp.MustCompile(`(^|_)(PORT|SERVICE)(_|$)`)

func variableOf(flag string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// variable returns the value that the environment has for a flag, and the name of its variable. An
// empty variable counts as unset, because Compose passes unset ones on like that; but see checkEmptyVariables.
func (s *sources) variable(f *pflag.Flag) (name, value string, err error) {
	if s.overridden(f) {
		return "", "", nil
	}
	name = variableOf(f.Name)
	value = s.trimmed(name)
	// Kubernetes sets NAME_PORT=tcp://… for each Service of the namespace.
	if strings.HasSuffix(name, "_PORT") && strings.Contains(value, "://") {
		return name, "", nil
	}
	file := s.trimmed(name + "_FILE")
	if file == "" || s.flags.Lookup(f.Name+"-file") != nil { // the variable belongs to that flag
		return name, value, nil
	}
	if value != "" {
		return name, "", fmt.Errorf("%s_FILE is set too: use one of them", name)
	}
	// IMROUTE_CLIENT_KEY_FILE names the file itself: its content is a key, which must not be taken for
	// a path and quoted in an error.
	if flagkind.Of(f) == flagkind.IsFile {
		return name + "_FILE", file, nil
	}
	file, err = kit.ExpandHome(file)
	if err == nil {
		value, err = kit.ReadSecret(file)
		s.files[f.Name] = file
	}
	return name + "_FILE", value, err
}

// trimmed drops the line end that a secret often has when it was made with echo.
func (s *sources) trimmed(name string) string {
	value, _ := s.env(name)
	return strings.TrimSpace(value)
}
