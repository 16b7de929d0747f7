// Package draws draws the usual parts of a plan: nodes, settings, topics, clients and faults.
// Its results depend only on its arguments.
package draws
