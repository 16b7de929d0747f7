// Package nexmark runs the Nexmark queries from topic to topic with Moldau's SQL service and with
// Flink SQL. It compares their CPU time and their results. docs/benchmarks/services.md describes
// the method.
package nexmark
