// Package disktest covers damaged files: a cluster heals itself, or the remedy that it names works.
package disktest
