package node

import (
	"slices"
	"testing"

	"imroute/node/internal/transport"
)

func TestWhoseAddressIsAdvertised(t *testing.T) {
	for bind, proxy := range map[Bind]bool{
		{"10.0.0.1:7902", ""}:                    false,
		{":7902", "n1.internal"}:                 false,
		{":7902", "10.0.0.1:7902"}:               false,
		{"n1.internal:7902", "n1.internal:7902"}: false,
		{":7902", "chat.example.com:443"}:        true,
		{":7902", "chat.example.com:7902"}:       true,
		{":7902", "192.0.2.1:443"}:               true,
	} {
		cfg := Config{ClientWS: bind, ClientTLS: ClientTLS{ByProxy: true}}
		if got := slices.Contains(cfg.proxyTLS(), transport.WS); got != proxy {
			t.Errorf("%v: a proxy: %v, want %v", bind, got, proxy)
		}
	}
}
