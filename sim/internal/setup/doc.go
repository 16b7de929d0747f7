// Package setup holds the description of a run that the guest passes to the host.
package setup
