// Package upgradetest tests that what earlier releases left behind works with this program.
//
// Some tests open the samples in testdata/formats. The others run the binaries of the releases: see
// package release. The rolling upgrade under load is in package faults, beside its checkers.
package upgradetest
