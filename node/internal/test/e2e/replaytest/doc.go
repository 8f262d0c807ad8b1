// Package replaytest covers stored messages and live ones to many while their recipients are between two sessions.
package replaytest
