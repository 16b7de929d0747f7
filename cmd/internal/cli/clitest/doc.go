// Package clitest runs command lines in tests and captures their output.
package clitest
