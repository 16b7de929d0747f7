// Package systemd renders the unit of a node, and reports the node's state to the service manager.
//
// The unit of the packages, tools/dist/files/moldau.service, is generated from this package.
package systemd
