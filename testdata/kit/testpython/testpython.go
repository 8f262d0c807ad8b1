// Package testpython runs Python for the tests of the Python package and of the assistant example.
package testpython

import (
	"os/exec"
	"testing"

	"imroute/testdata/kit/tier"
)

const hasLibraries = `
from importlib.util import find_spec
assert all(map(find_spec, "aiohttp httpx pytest yaml jsonschema openai fastapi uvicorn flit_core django gunicorn gevent".split()))`

// Interpreter returns a Python that has node/admin/python/tests/requirements.txt, or skips the test.
func Interpreter(t testing.TB) string {
	t.Helper()
	tier.Long(t, "tests in Python are long")
	for _, python := range []string{"/opt/imroute-python/bin/python3", "python3"} {
		if exec.CommandContext(t.Context(), python, "-c", hasLibraries).Run() == nil {
			return python
		}
	}
	t.Skip(`the libraries of the Python tests are not installed: run "make tools-python"`)
	return ""
}
