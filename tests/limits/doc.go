// Package limits takes each service through the dimensions in which its work can grow. It runs each load at a
// usual size and at ten times that size, with the default memory limit.
//
// The test is heavy, and needs Linux. MOLDAU_BINARY selects another binary, such as an earlier release.
package limits
