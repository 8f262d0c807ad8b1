//go:build !linux

package faults

func lineFaults() []Fault { return nil }
func pathFaults() []Fault { return nil }
