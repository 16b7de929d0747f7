//go:build !unix

package node

// ownerOf always fails, because this platform has no numeric user IDs.
func ownerOf(string) (id int, ok bool) { return 0, false }
