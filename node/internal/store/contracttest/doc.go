// Package contracttest runs the same models and frozen samples against the embedded store and PostgreSQL.
package contracttest
