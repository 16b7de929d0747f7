// Package tablestest runs built-in catalogs on a topic in memory.
package tablestest
