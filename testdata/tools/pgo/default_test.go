package main

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
)

// TestDefaultProfile checks the profile that "make pgo" has written beside imctl.
func TestDefaultProfile(t *testing.T) {
	const maxBytes = 256 << 10
	data, err := os.ReadFile("../../../cli/imctl/imctl.pgo")
	if err != nil {
		t.Fatal(err)
	}
	if len(data) > maxBytes {
		t.Errorf("the profile has %d bytes: want at most %d", len(data), maxBytes)
	}
	p, err := profile.ParseData(data)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Comments) > 0 || slices.ContainsFunc(p.Mapping, func(m *profile.Mapping) bool { return m.File != "" }) ||
		slices.ContainsFunc(p.Function, func(f *profile.Function) bool { return f.Filename != "" }) ||
		slices.ContainsFunc(p.Sample, func(s *profile.Sample) bool { return len(s.Label) > 0 }) {
		t.Error("the profile has file names, labels or comments, which may be paths of a machine")
	}
	for work, part := range map[string]string{
		"the binary form": "/mesh/wire.(*FrameReader)", "WebSocket": "/transport/wsconn.", "JSON": "/transport/jsonframe.",
		"TLS": "crypto/tls.(*Conn)", "logins": "/node/internal/routing/ownership.", "groups": "/mesh/wire.(*Shared)", "MQTT": "/internal/mqtt.",
		"the store": "/store/embedded.", "QUIC": "/quic-go.",
	} {
		if !slices.ContainsFunc(p.Function, func(f *profile.Function) bool { return strings.Contains(f.Name, part) }) {
			t.Errorf("the profile lacks %s, since no function has %q in its name: run make pgo", work, part)
		}
	}
}
