// Package limits takes each service through the dimensions in which its work can grow. It runs each load at a
// usual size and at ten times that size, with the default memory limit. It also loads a broker in a small container.
//
// The tests are heavy, and need Linux. MOLDAU_BINARY selects another binary, such as an earlier release.
package limits
