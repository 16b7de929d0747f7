// Package jvm lets a test compare its results with those of Java's standard library. The test sends
// its cases to Oracle.java, which lists the operations.
package jvm
