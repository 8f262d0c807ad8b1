package serve

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"imroute/cli/internal/flagkind"
)

// fromEachSource gives a flag the same text on the command line, in a variable and in the file.
func fromEachSource(t *testing.T, flag, text string, check func(source string, s *settings, report string)) {
	t.Helper()
	s, report := startWith(t, nil, "", "--"+flag, text)
	check("flag", s, report)
	s, report = startWith(t, map[string]string{variableOf(flag): text}, "")
	check("variable", s, report)
	s, report = startWith(t, nil, flag+": "+strconv.Quote(text))
	check("file", s, report)
}

func TestListsMeanTheSameInEachSource(t *testing.T) {
	names, words := []string{"a b;c", "d"}, []string{"a", "b", "c", "d"}
	for flag, c := range map[string]struct {
		of   func(*settings) []string
		want []string
	}{
		"mqtt-cert-topics":      {func(s *settings) []string { return s.MQTTOptions.CertTopics }, names},
		"mqtt-refuse-filters":   {func(s *settings) []string { return s.MQTTOptions.RefuseFilters }, names},
		"discover-interface":    {func(s *settings) []string { return s.Discover.Interfaces }, names},
		"admin-names":           {func(s *settings) []string { return s.AdminNames }, words},
		"allowed-origins":       {func(s *settings) []string { return s.AllowedOrigins }, words},
		"trusted-proxies":       {func(s *settings) []string { return s.TrustedProxies }, words},
		"webhook-topics":        {func(s *settings) []string { return s.Webhook.Topics }, names},
		"webhook-events":        {func(s *settings) []string { return s.Webhook.Events }, words},
		"message-webhook-kinds": {func(s *settings) []string { return s.Hooks.Kinds }, words},
	} {
		fromEachSource(t, flag, "a b;c, d", func(source string, s *settings, report string) {
			if s == nil {
				t.Errorf("%s as a %s: %s", flag, source, report)
			} else if got := c.of(s); !slices.Equal(got, c.want) {
				t.Errorf("%s as a %s is %q, want %q", flag, source, got, c.want)
			}
		})
		fromEachSource(t, flag, "a,,b", func(source string, s *settings, report string) {
			if s == nil || !slices.Equal(c.of(s), []string{"a", "b"}) {
				t.Errorf("%s as a %s with an empty item: %s", flag, source, report)
			}
		})
	}
}

func TestPathsMeanTheSameInEachSource(t *testing.T) {
	home, err := os.UserHomeDir()
	if err != nil {
		t.Skip("there is no home folder")
	}
	fromEachSource(t, "mqtt-client-ca", "~/my ca.pem", func(source string, s *settings, report string) {
		if s == nil || s.MQTTOptions.ClientCA != filepath.Join(home, "my ca.pem") {
			t.Errorf("as a %s: %+v %s", source, s, report)
		}
	})
	file := saved(t, "the content")
	if s, report := startWith(t, map[string]string{"IMROUTE_MQTT_CLIENT_CA_FILE": file}, ""); s == nil || s.MQTTOptions.ClientCA != file {
		t.Errorf("as a variable with _FILE: %+v %s", s, report)
	}
}

// TestKindsFitTheHelp catches a file that was declared as text.
func TestKindsFitTheHelp(t *testing.T) {
	_, flags := nodeFlags()
	flags.VisitAll(func(f *pflag.Flag) {
		aboutFile := strings.HasPrefix(f.Usage, "file ") || strings.Contains(f.Usage, "(PEM)") || strings.Contains(f.Usage, "to this file")
		if aboutFile && flagkind.Of(f) != flagkind.IsFile {
			t.Errorf("--%s is of the kind %q", f.Name, flagkind.Of(f))
		}
	})
}

func TestListInTheFile(t *testing.T) {
	env := map[string]string{"TWO": "a b,c", "EMPTY": ""}
	for list, want := range map[string][]string{
		"\n  - hall b/#\n  - '#' # all\n  - a,b/#": {"hall b/#", "#", "a,b/#"},
		"\n  - ${TWO}\n  - ${EMPTY:-}":             {"a b", "c"},
		"|\n  +/+\n\n  #\n":                        {"+/+", "#"},
		"[&a x, *a, 7]":                            {"x", "x", "7"},
		"\n  - a\n  - ${EMPTY:-}\n  - ' '\n  - ~":  {"a"},
		"\n  -\n  - # old/+\n  - a":                {"a"},
		"a,${EMPTY:-},b":                           {"a", "b"},
		"a/# b/+;c":                                {"a/#", "b/+", "c"},
		"['a/#,b/#']":                              {"a/#", "b/#"},
	} {
		if s, report := startWith(t, env, "mqtt-refuse-filters: "+list); s == nil {
			t.Errorf("%q: %s", list, report)
		} else if got := s.MQTTOptions.RefuseFilters; !slices.Equal(got, want) {
			t.Errorf("%q is %q, want %q", list, got, want)
		}
	}
	s, report := startWith(t, nil, "trusted-proxies:\n  - a b\n  - c,d")
	if s == nil || !slices.Equal(s.TrustedProxies, []string{"a", "b", "c", "d"}) {
		t.Errorf("several addresses in an entry: %+v %s", s, report)
	}
}

func TestEmptyValueNamesItsLine(t *testing.T) {
	for config, want := range map[string]string{
		"mqtt-refuse-filters:\n  - +/+\n  - #\n  - a\n": "line 3: mqtt-refuse-filters: an item of the list is empty",
		"mqtt-refuse-filters:\n  - +/+\n  - #\n":        "line 3: mqtt-refuse-filters: an item of the list is empty",
		"\nmqtt-refuse-filters: +/+, #\n":               "line 2: mqtt-refuse-filters: an item of the list is empty",
		"\nmqtt-refuse-filters: #\n\nlanes: 2":          "line 2: mqtt-refuse-filters: want a plain value",
		"allowed-origins: [a,\n  null]":                 "line 2: allowed-origins: an item of the list is empty; put null",
		"\nwebhook-secret: !hush\n":                     "line 2: webhook-secret: want a plain value",
	} {
		if s, report := startWith(t, map[string]string{"EMPTY": ""}, config); s != nil || !strings.Contains(report, want) {
			t.Errorf("%q: %q, want %q", config, report, want)
		}
	}
}

func TestNodeLearnsTheFileOfItsStore(t *testing.T) {
	const address = "postgres://app:first@db/chat"
	file := saved(t, address+"\n")
	s, report := startWith(t, map[string]string{"IMROUTE_STORE_FILE": file}, "")
	if s == nil || s.Store != address || s.StoreFile != file {
		t.Errorf("%+v %s", s, report)
	}
}
