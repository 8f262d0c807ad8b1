// Package storetest covers stored messages in both stores: sync, deletion, backups, events and upgrades.
package storetest
