// Package serve is not for users. It has the commands of imctl that run a node.
package serve
