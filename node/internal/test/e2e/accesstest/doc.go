// Package accesstest covers who may do what: logins, tokens, private groups, blocks, hooks and tenants.
package accesstest
