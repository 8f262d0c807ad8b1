// Package doortest tries each rule of the policy at each door of real nodes. It has only tests.
package doortest
