// Package livetest covers live messages: groups, presence, services, Go programs and back ends.
package livetest
