package server

import (
	"context"
	"net"
	"testing"
	"time"
)

func TestCloseWaitsForNoUnusedConnection(t *testing.T) {
	s := start(t, filled(&stub{}), func(c *config) { c.HeaderTimeout = patience })
	unused, err := net.Dial("tcp", s.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer unused.Close()
	if _, err := dial(t, s.Addr()).Nodes(t.Context()); err != nil { // so the first one is accepted too
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4500*time.Millisecond) // package http gives up after 5 s
	defer cancel()
	if err := s.Close(ctx); err != nil {
		t.Error(err)
	}
}
