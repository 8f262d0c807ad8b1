package mosquitto

import (
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// scope has the options of the broker or of one listener. The last line of a name counts.
type scope struct {
	options map[string]line
	plugins []*plugin
}

func newScope() scope { return scope{options: map[string]line{}} }

// on tells whether a switch is set to true.
func (s scope) on(name string) bool { return isTrue(s.options[name]) }

func isTrue(l line) bool { return l.word() == "true" || l.word() == "1" }

type listener struct {
	scope
	line line // that opens it; zero for the one that Mosquitto opens if none is configured
	host string
	port int // 0: host is the path of a Unix socket
}

type plugin struct {
	line line
	kind string // the library's name, without folder and ending
	file line   // the option that names its password or ACL file
}

// The plugins of Mosquitto 2.1 that a node can stand in for.
const (
	passwordPlugin = "mosquitto_password_file"
	aclPlugin      = "mosquitto_acl_file"
	sqlitePlugin   = "mosquitto_persist_sqlite"
)

// broker is a configuration as Mosquitto 2 understands it.
type broker struct {
	scope
	home          string // folder of the main file
	lines         []line // all, in the order of reading
	listeners     []*listener
	fallback      *listener // gets the options that come before the first listener of a file
	globalPlugins []*plugin
	named         map[string]*plugin // by plugin_load
	report        report
}

// cursor is what the next line of a file belongs to. It does not carry over to another file.
type cursor struct {
	listener *listener
	plugin   *plugin
}

func readBroker(file string) (*broker, error) {
	home, err := filepath.Abs(filepath.Dir(file))
	if err != nil {
		return nil, err
	}
	b := &broker{
		scope: newScope(), home: home, fallback: &listener{scope: newScope(), port: 1883},
		named: map[string]*plugin{}, report: newReport(),
	}
	if err := b.readFile(file, true); err != nil {
		return nil, err
	}
	switch {
	case b.fallback.line.given():
		b.listeners = append(b.listeners, b.fallback)
	case len(b.listeners) == 0:
		b.fallback.host = "127.0.0.1"
		b.listeners = []*listener{b.fallback}
	}
	return b, nil
}

// optionName also keeps the lines of a password file, if one is given by mistake, out of the report.
var optionName = regexp.MustCompile(`^[A-Za-z][\w.-]*$`)

func (b *broker) readFile(file string, main bool) error {
	lines, err := readLines(file)
	if err != nil {
		return err
	}
	at := &cursor{listener: b.fallback}
	for _, l := range lines {
		if !optionName.MatchString(l.name) {
			return fmt.Errorf("%s: the line does not begin with the name of an option; is this a mosquitto.conf?", l.place())
		}
		b.lines = append(b.lines, l)
		if l.name == "include_dir" && main {
			err = b.include(l)
		} else if err = checkValue(l); err == nil {
			err = b.place(l, at)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// include fails if the folder cannot be read, because its files may be those that restrict access.
func (b *broker) include(l line) error {
	if l.value == "" {
		return l.errorf("the value is missing")
	}
	dir, moved, _ := locate(l.value, b.home)
	files, err := included(dir)
	if err != nil {
		return l.errorf("%w", err)
	}
	b.report.carried(l)
	if moved {
		b.report.add(l, Differs, "%s does not exist here, so %s was read", l.value, dir)
	}
	for _, file := range files {
		if err := b.readFile(file, false); err != nil {
			return err
		}
	}
	return nil
}

// place puts a line into its scope.
func (b *broker) place(l line, at *cursor) (err error) {
	logins := &b.scope
	if b.on("per_listener_settings") {
		logins = &at.listener.scope
	}
	switch {
	case l.name == "listener":
		port, host := cutWord(l.value)
		at.listener = &listener{scope: newScope(), line: l}
		b.listeners = append(b.listeners, at.listener)
		if host, _ = cutWord(host); !strings.HasPrefix(host, "#") {
			at.listener.host = host
		}
		if port != "0" || at.listener.host == "" {
			at.listener.port, err = parsePort(l)
		}
	case l.name == "port":
		b.fallback.line, b.fallback.options[l.name] = l, l
		b.fallback.port, err = parsePort(l)
	case l.name == "bind_address":
		b.fallback.line, b.fallback.options[l.name] = l, l
		b.fallback.host = l.word()
	case l.name == "per_listener_settings":
		if isTrue(l) != b.on(l.name) && slices.ContainsFunc(b.lines, isLoginOption) {
			return l.errorf("Mosquitto wants it before all options about logins")
		}
		b.options[l.name] = l
		b.report.carried(l)
	case l.name == "plugin", l.name == "auth_plugin":
		at.plugin = newPlugin(l, l.value)
		logins.plugins = append(logins.plugins, at.plugin)
	case l.name == "global_plugin":
		at.plugin = newPlugin(l, l.value)
		b.globalPlugins = append(b.globalPlugins, at.plugin)
	case l.name == "plugin_load":
		name, library := cutWord(l.value)
		at.plugin = newPlugin(l, library)
		b.named[name] = at.plugin
	case l.name == "plugin_use":
		if b.named[l.word()] == nil {
			return l.errorf("no plugin_load has this name")
		}
		at.listener.plugins = append(at.listener.plugins, b.named[l.word()])
		b.report.carried(l)
	case l.name == "plugin_opt_password_file" && at.plugin != nil && at.plugin.kind == passwordPlugin,
		l.name == "plugin_opt_acl_file" && at.plugin != nil && at.plugin.kind == aclPlugin:
		at.plugin.file = l
	case isLoginOption(l):
		logins.options[l.name] = l
	case slices.Contains(listenerOptions, l.name):
		at.listener.options[l.name] = l
	default:
		b.options[l.name] = l
	}
	return err
}

func newPlugin(l line, library string) *plugin {
	name := path.Base(strings.ReplaceAll(library, `\`, "/"))
	return &plugin{line: l, kind: strings.TrimSuffix(name, path.Ext(name))}
}

func parsePort(l line) (int, error) {
	port, err := strconv.Atoi(l.word())
	if err != nil || port < 1 || port > 65535 {
		return 0, l.errorf("want a port from 1 to 65535")
	}
	return port, nil
}

// checkValue checks the options that are translated. A typo must not turn a restriction off.
func checkValue(l line) error {
	switch {
	case slices.Contains(switches, l.name):
		if !slices.Contains([]string{"true", "false", "1", "0"}, l.word()) {
			return l.errorf("want true or false")
		}
	case slices.Contains(numbers, l.name):
		if _, err := strconv.ParseInt(l.word(), 10, 64); err != nil {
			return l.errorf("want a whole number")
		}
	case l.name == "persistent_client_expiration":
		if !expiration.MatchString(l.word()) {
			return l.errorf("want a number and one of s, h, d, w, m or y, such as 14d")
		}
	case l.name == "socket_domain":
		if l.word() != "ipv4" && l.word() != "ipv6" {
			return l.errorf("want ipv4 or ipv6")
		}
	case l.value == "" && (isLoginOption(l) || slices.Contains(listenerOptions, l.name)):
		return l.errorf("the value is missing")
	}
	return nil
}
