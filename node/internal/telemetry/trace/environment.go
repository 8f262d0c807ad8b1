package trace

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Export says where spans go. ExportFrom also fills in the settings that have no field here.
type Export struct {
	URL     string // of an OTLP receiver, with its path; empty: export nothing
	Headers http.Header
	Service string

	resource                  map[string]string // further attributes of all spans
	timeout                   time.Duration     // of one request; 0: defaultTimeout
	gzip                      bool
	caFile, certFile, keyFile string
	ignored                   []string // variables with values that cannot be used
}

// ExportFrom reads OpenTelemetry's environment variables. The node exports if they name an endpoint,
// or if OTEL_TRACES_EXPORTER asks for otlp. A value that cannot be used is ignored, and NewSpans
// logs it.
func ExportFrom(env func(string) string) Export {
	get := func(name string) string { return strings.TrimSpace(env(name)) }
	// A variable for traces replaces the general one.
	option := func(name string) string {
		return cmp.Or(get("OTEL_EXPORTER_OTLP_TRACES_"+name), get("OTEL_EXPORTER_OTLP_"+name))
	}
	e := Export{
		URL: endpoint(get), Headers: http.Header{}, resource: pairs(get("OTEL_RESOURCE_ATTRIBUTES")),
		caFile: option("CERTIFICATE"), certFile: option("CLIENT_CERTIFICATE"), keyFile: option("CLIENT_KEY"),
	}
	e.Service = cmp.Or(get("OTEL_SERVICE_NAME"), e.resource["service.name"], "imroute")
	for name, value := range pairs(option("HEADERS")) {
		e.Headers.Add(name, value)
	}
	ignore := func(name, want string) {
		e.ignored = append(e.ignored, fmt.Sprintf("OTEL_EXPORTER_OTLP_%s is %q: want %s", name, option(name), want))
	}
	switch strings.ToLower(option("COMPRESSION")) {
	case "gzip":
		e.gzip = true
	case "", "none":
	default:
		ignore("COMPRESSION", "gzip or none")
	}
	if p := strings.ToLower(option("PROTOCOL")); p != "" && p != "http/protobuf" {
		ignore("PROTOCOL", "http/protobuf, the only one that imroute sends; collectors take it on port 4318")
	}
	if text := option("TIMEOUT"); text != "" {
		ms, err := strconv.ParseUint(text, 10, 31)
		switch {
		case err != nil:
			ignore("TIMEOUT", "a number of milliseconds")
		case ms == 0: // no limit
			e.timeout = time.Hour
		default:
			e.timeout = time.Duration(ms) * time.Millisecond
		}
	}
	return e
}

// endpoint returns the URL of the receiver, or "" if no spans are wanted.
func endpoint(get func(string) string) string {
	exporters := strings.ToLower(get("OTEL_TRACES_EXPORTER"))
	asked := strings.Contains(exporters, "otlp")
	disabled := strings.EqualFold(get("OTEL_SDK_DISABLED"), "true") || strings.EqualFold(get("OTEL_TRACES_SAMPLER"), "always_off")
	if disabled || exporters != "" && !asked {
		return ""
	}
	if whole := get("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"); whole != "" {
		return whole
	}
	if base := get("OTEL_EXPORTER_OTLP_ENDPOINT"); base != "" {
		return strings.TrimSuffix(base, "/") + "/v1/traces"
	}
	if asked {
		return "http://localhost:4318/v1/traces"
	}
	return ""
}

// pairs reads "name=value,name=value" with percent-encoded values.
func pairs(list string) map[string]string {
	out := map[string]string{}
	for pair := range strings.SplitSeq(list, ",") {
		name, value, ok := strings.Cut(pair, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !ok || name == "" {
			continue
		}
		if decoded, err := url.PathUnescape(value); err == nil {
			value = decoded
		}
		out[name] = value
	}
	return out
}
