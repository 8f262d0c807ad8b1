// Package disktest damages the files of whole nodes. It checks that a cluster heals itself, and runs
// the remedies that its messages name.
package disktest
