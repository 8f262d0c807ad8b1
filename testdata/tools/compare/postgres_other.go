//go:build !unix

package main

import "errors"

func (r *rig) postgres() (string, error) { return "", errors.New("this row needs Unix") }
