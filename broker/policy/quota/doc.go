// Package quota finds the quota that applies to a client, with Kafka's precedence rules, and tracks
// each client's usage.
//
// It only computes throttle times, which its callers enforce. It has no clock; callers pass the
// current time.
package quota
