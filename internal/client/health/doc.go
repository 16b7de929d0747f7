// Package health decides what is wrong with a cluster and its services. `moldau doctor`, `moldau cluster
// status` and the console's overview show its findings (ADR 0099).
//
//	services ── sampler ──► brokers ── gather ──► Facts ── Evaluate ──► Report
//
// This package is pure. Package gather sends the requests. A fact that it cannot obtain becomes a Gap,
// and every Gap becomes a finding, so a report is healthy only if every check has run.
//
// To add a check, add it to one of the checks_*.go files, and run `go generate`. If it reads a metric,
// add that metric's threshold to package sampler.
package health

//go:generate go test -run TestDocsAreCurrent . -write-docs
