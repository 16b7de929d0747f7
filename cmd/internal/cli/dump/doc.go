// Package dump implements "moldau dump", which prints the files in a log
// directory.
package dump
