// Package extremes derives test values from the definitions of settings, so that the simulator covers a
// new setting without new code. Brokers and topics define their settings in package config. The
// simulated clients define theirs in struct tags.
//
// A setting gets its whole range, unless a rule in limits.go narrows it and gives the reason.
package extremes
