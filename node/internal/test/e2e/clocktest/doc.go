// Package clocktest runs nodes whose clocks are wrong, and a database that goes back in time.
package clocktest
