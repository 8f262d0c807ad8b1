// Package pythontest runs the tests and benchmarks of the Python package against real nodes.
package pythontest
