// Package contracttest runs the same models and frozen samples against the embedded store and PostgreSQL.
// It opens both by their released names in node/history, which are thereby tested too.
package contracttest
