// Package movetest moves whole clusters from the embedded store to PostgreSQL.
package movetest
