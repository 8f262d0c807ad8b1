//go:build !linux

package main

import "errors"

func cpuNanos(string) (float64, error) { return 0, errors.New("this row needs Linux") }
