//go:build !linux

package node

import "net"

// socketInode finds no socket, because only Linux has the socket table.
func socketInode(_, _ *net.TCPAddr) string { return "" }
