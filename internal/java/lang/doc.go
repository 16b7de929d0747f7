// Package lang reproduces the results of java.lang that are visible in output and in stored data: the
// text of floating-point numbers and the hash code of strings.
package lang
