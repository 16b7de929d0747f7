// Package quota implements "moldau quota", which sets and lists client quotas.
package quota
