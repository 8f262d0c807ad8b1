// Package quota shares limited resources: a Limit or a Pool among tenants and clients, and a Budget of memory
// among calls.
package quota
