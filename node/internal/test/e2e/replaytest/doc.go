// Package replaytest covers messages to many while their recipients are between two sessions.
package replaytest
