// Package membertest covers how nodes join, leave, restart and recover, and who owns an id meanwhile.
package membertest
