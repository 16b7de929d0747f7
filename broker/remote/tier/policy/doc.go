// Package policy decides what the leader of a tiered partition uploads and which records have
// expired. It is pure: package tier executes the decisions.
package policy
