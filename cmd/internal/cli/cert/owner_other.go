//go:build !unix

package cert

import "os"

// copyOwner does nothing on this platform.
func copyOwner(string, os.FileInfo) {}
