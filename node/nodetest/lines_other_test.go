//go:build !linux

package nodetest

func lineFaults() []Fault { return nil }
func pathFaults() []Fault { return nil }
