// Package restoretest has the tests of clusters that come back from a backup.
package restoretest
