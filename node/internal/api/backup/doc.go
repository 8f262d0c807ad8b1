// Package backup makes a cluster's automatic backups (Scheduler), and restores one into a cluster that is being
// founded (FirstRestore). Package api has the format of a backup.
package backup
