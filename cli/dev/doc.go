// Package dev is not for users. It runs a cluster on this machine for imctl dev.
package dev
