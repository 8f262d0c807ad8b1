//go:build unix

package mosquitto

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/unicode"

	"imroute/testdata/kit/testcert"
)

// folder writes files, in which @ stands for their folder. It adds those that the configurations name.
func folder(t testing.TB, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	all := map[string]string{
		"pw": "", "pw2": "", "acl": "topic read #", "acl2": "pattern d/%c", "crt": "", "key": "", "ca": "", "crl": "",
	}
	for name, text := range files {
		all[name] = strings.ReplaceAll(text, "@", dir)
	}
	for name, text := range all {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// brief returns the settings on one line, and the places and levels of the notes about lines.
func brief(r Result, dir string) (settings, notes string) {
	settings = strings.Join(strings.Fields(strings.TrimPrefix(r.Config, heading)), " ")
	var places []string
	for _, n := range r.Notes {
		if file := strings.TrimPrefix(strings.TrimPrefix(n.File, dir+"/"), "mosquitto.conf"); n.Line > 0 {
			places = append(places, fmt.Sprintf("%s:%d %s", file, n.Line, n.Level))
		}
	}
	return strings.ReplaceAll(settings, dir, "@"), strings.Join(places, ", ")
}

const (
	tlsLines = "certfile @/crt\nkeyfile @/key\n"
	debian   = `# Place your local configuration in /etc/mosquitto/conf.d/

pid_file /run/mosquitto/mosquitto.pid
persistence true
persistence_location /var/lib/mosquitto/
log_dest file /var/log/mosquitto/mosquitto.log
include_dir @/conf.d
`
	debianNotes = ":3 unneeded, :4 unneeded, :5 unneeded, :6 unneeded"
)

var translations = []struct {
	name, conf      string
	files           map[string]string
	settings, notes string
}{
	{
		name: "Debian as installed", conf: debian, files: map[string]string{"conf.d/README": "listener 1"},
		settings: "mqtt-listener: - mqtt://127.0.0.1:1883 mqtt-anonymous: true", notes: debianNotes,
	},
	{
		name: "Debian in use", conf: debian, files: map[string]string{
			"conf.d/a.conf": "listener 1883\nallow_anonymous true\npassword_file @/pw\nacl_file @/acl\ninclude_dir @/none",
			"conf.d/B.conf": "allow_anonymous false\nlistener 8883\n" + tlsLines + "cafile @/ca",
			"conf.d/c.conf": "connection up\naddress b:1883\nremote_password sesame\ntopic # out 1",
		},
		settings: "mqtt-listener: - mqtt://:1883 - mqtts://:8883?cert=@/crt&key=@/key " +
			"mqtt-password-file: @/pw mqtt-acl-file: @/acl",
		notes: debianNotes + ", conf.d/a.conf:2 differs, conf.d/a.conf:5 unneeded, conf.d/B.conf:5 unneeded, " +
			"conf.d/c.conf:1 action, conf.d/c.conf:2 differs, conf.d/c.conf:3 differs, conf.d/c.conf:4 differs",
	},
	{
		name: "Docker as installed", conf: "# Config file for mosquitto\n#listener\n#allow_anonymous false\n",
		settings: "mqtt-listener: - mqtt://127.0.0.1:1883 mqtt-anonymous: true",
	},
	{
		name:     "Docker, with the paths of the container",
		conf:     "password_file /mosquitto/config/pw\ninclude_dir /mosquitto/config/conf.d",
		files:    map[string]string{"conf.d/a.conf": "listener 1883 0.0.0.0\nlistener 9001 # browsers\nprotocol websockets"},
		settings: "mqtt-listener: - mqtt://0.0.0.0:1883 - ws://:9001 mqtt-password-file: @/pw", notes: ":1 differs, :2 differs",
	},
	{
		name: "paths of Windows", conf: "listener 1883\npassword_file C:\\Program Files\\mosquitto\\my users\nacl_file C:\\none",
		files:    map[string]string{"my users": ""},
		settings: `mqtt-listener: - mqtt://:1883 mqtt-password-file: @/my users mqtt-acl-file: C:\none`,
		notes:    ":2 differs, :3 action",
	},
	{
		name: "passwords without a listener", conf: "password_file @/pw",
		settings: "mqtt-listener: - mqtt://127.0.0.1:1883 mqtt-password-file: @/pw", notes: ":1 differs",
	},
	{
		name: "the default listener of version 1", conf: "bind_address ::1\nport 1884\nallow_anonymous true\nlistener 1 10.0.0.1",
		settings: "mqtt-listener: - mqtt://10.0.0.1:1 - mqtt://[::1]:1884 mqtt-anonymous: true", notes: ":4 action",
	},
	{
		name: "certificates",
		conf: "password_file @/pw\nlistener 1\n" + tlsLines + "cafile @/ca\nrequire_certificate true\ncrlfile @/crl\n" +
			"listener 2\n" + tlsLines + "cafile @/ca\nrequire_certificate true\nuse_identity_as_username true",
		settings: "mqtt-listener: - mqtts://:1?cert=@/crt&client-ca=@/ca&client-cert=required&identity=none&key=@/key " +
			"- mqtts://:2?cert=@/crt&client-ca=@/ca&client-cert=required&identity=user&key=@/key " +
			"mqtt-password-file: @/pw mqtt-client-crl: @/crl",
	},
	{
		name: "anonymous clients stay at their listener",
		conf: "per_listener_settings true\nlistener 1 localhost\nallow_anonymous true\n" +
			"listener 2\npassword_file @/pw\nacl_file @/acl",
		settings: "mqtt-listener: - mqtt://localhost:1 - mqtt://:2?anonymous=false mqtt-password-file: @/pw " +
			"mqtt-acl-file: @/acl mqtt-anonymous: true",
		notes: ":2 action, :2 action",
	},
	{
		name: "listeners with other files",
		conf: "per_listener_settings true\nlistener 1\npassword_file @/pw\nlistener 2\npassword_file @/pw2\n" +
			"listener 3\npassword_file @/pw\nacl_file @/acl",
		settings: "mqtt-listener: - mqtt://:1 mqtt-password-file: @/pw",
		notes:    ":4 action, :5 action, :6 action, :7 differs, :8 action",
	},
	{
		name:     "logins before the first listener are not for it",
		conf:     "per_listener_settings true\nallow_anonymous true\nlistener 1\npassword_file @/pw",
		settings: "mqtt-listener: - mqtt://:1 mqtt-password-file: @/pw", notes: ":2 differs",
	},
	{
		name: "the plugins of version 2.1",
		conf: "global_plugin /lib/mosquitto_acl_file.so\nplugin_opt_acl_file @/acl\n" +
			"plugin_load p /lib/mosquitto_password_file.so\n" +
			"plugin_opt_password_file @/pw\nlistener 1\nplugin_use p\nlistener_allow_anonymous true",
		settings: "mqtt-listener: - mqtt://:1 mqtt-password-file: @/pw mqtt-acl-file: @/acl mqtt-anonymous: true",
	},
	{
		name: "limits",
		conf: "max_packet_size 99999999\nmessage_size_limit 4096\nmax_keepalive 120\npersistent_client_expiration 2m\n" +
			"max_inflight_messages 1\nmax_queued_bytes 5000\nmax_connections 70\nmax_queued_messages 5\nnew_option 1",
		settings: "mqtt-listener: - mqtt://127.0.0.1:1883 mqtt-anonymous: true mqtt-max-keep-alive: 120s " +
			"mqtt-max-session-expiry: 1440h " +
			"mqtt-window: 1 mqtt-queue-bytes: 5000 max-payload: 4096 max-sessions: 70",
		notes: ":1 differs, :8 differs, :9 action",
	},
	{
		name: "seconds, and a window without a limit", conf: "persistent_client_expiration 2592001s\nmax_inflight_messages 0",
		settings: "mqtt-listener: - mqtt://127.0.0.1:1883 mqtt-anonymous: true mqtt-max-session-expiry: 2592001s mqtt-window: 4096",
		notes:    ":2 differs",
	},
	{
		name:     "interfaces",
		conf:     "allow_anonymous true\nlistener 1\nbind_interface lan\nlistener 2 wlan0\nsocket_domain ipv6",
		settings: "mqtt-listener: - mqtt://:1?interface=lan - mqtt://[::]:2?interface=wlan0 mqtt-anonymous: true",
		notes:    ":3 differs, :4 differs",
	},
	{
		name: "a path that looks like a variable", conf: "listener 1\npassword_file @/${HOME}",
		files:    map[string]string{"${HOME}": ""},
		settings: "mqtt-listener: - mqtt://:1 mqtt-password-file: @/$${HOME}",
	},
}

func TestTranslate(t *testing.T) {
	for _, c := range translations {
		t.Run(c.name, func(t *testing.T) {
			files := map[string]string{"mosquitto.conf": c.conf}
			maps.Copy(files, c.files)
			dir := folder(t, files)
			r, err := Translate(filepath.Join(dir, "mosquitto.conf"))
			if err != nil {
				t.Fatal(err)
			}
			if settings, notes := brief(r, dir); settings != c.settings || notes != c.notes {
				t.Errorf("got\n%s\n%s\nwant\n%s\n%s", settings, notes, c.settings, c.notes)
			}
			if strings.Contains(fmt.Sprint(r), "sesame") {
				t.Errorf("the result has a password: %v", r)
			}
		})
	}
}

func TestChainIsCarriedOver(t *testing.T) {
	root := testcert.Authority(t, "root", nil)
	middle := testcert.Authority(t, "middle", root)
	leaf := testcert.Server(t, "broker", middle)
	for conf, want := range map[string]string{
		"certfile @/leaf\ncafile @/cas/middle":                     "chain=@/cas/middle&",
		"certfile @/leaf\ncafile @/full\nrequire_certificate true": "chain=@/full&",
		"certfile @/leaf\ncafile @/root\ncapath @/cas":             "chain=@/cas&",
		"certfile @/none\ncafile @/absent":                         "chain=@/absent&",
		"certfile @/leaf\ncafile @/root":                           "cert=@/leaf&key",
		"certfile @/full\ncafile @/cas/middle":                     "cert=@/full&key",
	} {
		dir := folder(t, map[string]string{
			"m.conf": "allow_anonymous true\nlistener 1\nkeyfile @/key\n" + conf,
			"root":   root.PEM(), "cas/middle": middle.PEM(), "leaf": leaf.PEM(), "full": leaf.PEM() + middle.PEM(),
		})
		r, err := Translate(filepath.Join(dir, "m.conf"))
		if settings, _ := brief(r, dir); err != nil || !strings.Contains(settings, want) {
			t.Errorf("%q gives %s, %v", conf, settings, err)
		}
	}
}

// TestRestrictionsAreNeverDropped: the last line of each case keeps a listener from being carried over.
func TestRestrictionsAreNeverDropped(t *testing.T) {
	const open = "allow_anonymous true\nlistener 1883\n"
	for _, conf := range []string{
		"listener 1883",
		"allow_anonymous true\nlistener 0 /run/mqtt.sock",
		open + "mount_point a/",
		open + "psk_hint a",
		open + "clientid_prefixes secure-",
		open + "websockets_origin https://example.com",
		open + "protocol http_api",
		open + "plugin /lib/mosquitto_dynamic_security.so",
		open + "auth_plugin /lib/go-auth.so",
		open + "acl_file @/acl\nglobal_plugin /lib/mosquitto_acl_file.so",
		open + "acl_file @/acl2\nuse_username_as_clientid true",
		open + "certfile @/crt",
		open + "cafile @/ca\nrequire_certificate true",
		open + tlsLines + "require_certificate true\ncapath @",
		open + tlsLines + "cafile @/ca\nuse_identity_as_username true",
	} {
		r, err := Translate(filepath.Join(folder(t, map[string]string{"m.conf": conf}), "m.conf"))
		named := slices.ContainsFunc(r.Notes, func(n Note) bool {
			return n.Line == 1+strings.Count(conf, "\n") && n.Level == Action && strings.Contains(n.Text, "is left out")
		})
		if err != nil || r.Config != "" || r.LeftOut != 1 || !named {
			t.Errorf("%q gives %+v, %v", conf, r, err)
		}
	}
}

func TestFaultyLines(t *testing.T) {
	for conf, want := range map[string]string{
		"\nlistener 70000":        "m.conf:2: listener: want a port",
		"require_certificate yes": "m.conf:1: require_certificate: want true or false",
		"acl_file":                "m.conf:1: acl_file: the value is missing",
		"include_dir /no/such":    "m.conf:1: include_dir: open /no/such",
		"max_packet_size 1M":      "want a whole number",
		"plugin_use p":            "no plugin_load",
		"acl_file @/acl\nper_listener_settings true": "m.conf:2: per_listener_settings",
		"ann:sesame": "is this a mosquitto.conf?",
		"listener 1\npersistent_client_expiration 10 d": "such as 14d",
	} {
		_, err := Translate(filepath.Join(folder(t, map[string]string{"m.conf": conf}), "m.conf"))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%q gives %v, want %q", conf, err, want)
		}
	}
}

func TestFilesOfWindows(t *testing.T) {
	dir := folder(t, nil)
	file := filepath.Join(dir, "m.conf")
	translate := func(text string) Result {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := Translate(file)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	plain := "listener 1883\n\npassword_file " + filepath.Join(dir, "pw") + "\npersistence true\n"
	want := translate(plain)
	crlf := strings.ReplaceAll(plain, "\n", " \r\n")
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(crlf)
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{crlf, "\uFEFF" + crlf, utf16} {
		if diff := cmp.Diff(want, translate(text)); diff != "" {
			t.Errorf("%q: %s", text, diff)
		}
	}
}

// FuzzTranslate: the result is YAML, some client can log in, and clients without a name get in only if
// the file says so or the node stays on its machine.
func FuzzTranslate(f *testing.F) {
	for _, c := range translations {
		f.Add(c.conf)
	}
	f.Fuzz(func(t *testing.T, conf string) {
		if strings.Contains(conf, "use_username_as_clientid") || strings.Contains(conf, "include_dir") {
			conf = strings.NewReplacer("/", "", `\`, "", "..", "").Replace(conf) // these read files, so keep them in the folder
		}
		r, err := Translate(filepath.Join(folder(t, map[string]string{"m.conf": conf}), "m.conf"))
		if err != nil || r.Config == "" {
			return
		}
		var s settings
		if err := yaml.Unmarshal([]byte(r.Config), &s); err != nil || len(s.Listeners) == 0 {
			t.Fatalf("%v in\n%s", err, r.Config)
		}
		if !s.Anonymous && s.PasswordFile == "" && !strings.Contains(r.Config, "client-cert=required") {
			t.Errorf("nobody can log in with\n%s", r.Config)
		}
		said := strings.Contains(strings.ReplaceAll(conf, "\x00", ""), "allow_anonymous")
		if s.Anonymous && !said && !strings.Contains(s.Listeners[0], "://127.0.0.1:1883") {
			t.Errorf("everybody can log in with\n%s", r.Config)
		}
	})
}
