// Package icebergjvm reads and maintains tables in the local file system with Apache Iceberg's Java
// library, as a query engine would.
package icebergjvm
