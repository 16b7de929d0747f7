// Package icebergpy runs PyIceberg and DuckDB for tests.
package icebergpy
