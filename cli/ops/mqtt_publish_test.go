package ops

import (
	"slices"
	"strings"
	"testing"

	"imroute/cli/clitest"
	"imroute/cli/kit"
	"imroute/node/admin"
)

// TestMQTTMessages checks what the commands for messages ask of the API, and what they print.
func TestMQTTMessages(t *testing.T) {
	const publish = "POST /v1/mqtt/publish "
	for _, c := range []struct {
		args, in  string
		code      int
		request   string // empty: none
		out, errs string
	}{
		{
			args: "publish lamp on --qos 1 --retain --user-property a=b=c --expiry 1min", out: "stored\n",
			request: publish + `{"topic":"lamp","payload":"on","qos":1,"retain":true,` +
				`"properties":{"message_expiry_interval":60,"user_properties":[["a","b=c"]]}}`,
		},
		{args: "publish lamp -", in: "\xff\x00", out: "stored\n", request: publish + `{"topic":"lamp","payload_b64":"/wA=","properties":{}}`},
		{args: "publish lamp on --qos 3", code: kit.ExitError, errs: "want 0, 1 or 2"},
		{args: "publish lamp on --user-property a", code: kit.ExitError, errs: "want NAME=VALUE"},
		{args: "get-retained text", out: "21.5\n", request: "GET /v1/mqtt/retained/%74ext"},
		{args: "get-retained bytes", out: "/wA=\n", errs: "base64", request: "GET /v1/mqtt/retained/%62ytes"},
		{args: "delete-retained --filter #", code: kit.ExitError, errs: "add --yes"},
		{
			args: "delete-retained --filter a/+ --yes", request: "GET /healthz\nDELETE /v1/mqtt/retained?filter=a%2F%2B",
			out: "deleted the retained messages that match \"a/+\": 2\n",
		},
	} {
		api := clitest.NewAPI(t, map[string]any{
			"POST /v1/mqtt/publish":       admin.PublishResult{Result: "stored"},
			"GET /v1/mqtt/retained/text":  admin.RetainedMessage{Payload: new("21.5")},
			"GET /v1/mqtt/retained/bytes": admin.RetainedMessage{PayloadB64: new("/wA=")},
			"DELETE /v1/mqtt/retained":    map[string]int{"deleted": 2},
		})
		w := newWorld(t)
		w.In = c.in
		code, out, errs := w.Run(slices.Concat([]string{"mqtt", "--addr", api.Addr()}, strings.Fields(c.args))...)
		if code != c.code || out != c.out || !strings.Contains(errs, c.errs) {
			t.Errorf("%s: exit code %d, output %q, errors %q; want %d, %q, %q", c.args, code, out, errs, c.code, c.out, c.errs)
		}
		if got := strings.Join(api.Requests(), "\n"); got != c.request {
			t.Errorf("%s asks %q, want %q", c.args, got, c.request)
		}
	}
}
