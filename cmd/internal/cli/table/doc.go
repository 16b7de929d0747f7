// Package table implements moldau table, which manages the built-in Iceberg catalog of a Connect cluster.
package table
