// Package limitstest tries the limits of the manual on a real node.
package limitstest
