// Package drivers chooses between the stores. No other package of a node imports them, so a program that
// is built with the tag imroute_nostore links neither.
package drivers
