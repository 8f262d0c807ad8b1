// Package ops is not for users. It has the commands of imctl that operate a cluster.
package ops
