//go:build !linux

package main

import "errors"

func enterNewNetwork() error { return errors.New("this table needs Linux, for a network namespace") }
