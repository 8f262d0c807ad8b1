package local_test

import (
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	_ "imroute/node"
)

// With -json, package testing replaces os.Stderr later.
var stderr = os.Stderr

func TestImportLeavesGlobalsAlone(t *testing.T) {
	if log.Writer() != stderr || log.Flags() != log.LstdFlags {
		t.Errorf("the standard logger writes to a %T, with flags %d", log.Writer(), log.Flags())
	}
	if _, pattern := http.DefaultServeMux.Handler(httptest.NewRequest("GET", "/debug/pprof/heap", nil)); pattern != "" {
		t.Errorf("http.DefaultServeMux serves %s", pattern)
	}
}
