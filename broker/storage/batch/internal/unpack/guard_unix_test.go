//go:build unix

package unpack

import (
	"os"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// guarded returns n bytes, a multiple of the page size, between two pages that fault on any access.
func guarded(t testing.TB, n int) []byte {
	page := os.Getpagesize()
	b, err := syscall.Mmap(-1, 0, n+2*page, syscall.PROT_NONE, syscall.MAP_ANON|syscall.MAP_PRIVATE)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Munmap(b) }) // the test has ended
	if err := unix.Mprotect(b[page:page+n], syscall.PROT_READ|syscall.PROT_WRITE); err != nil {
		t.Fatal(err)
	}
	return b[page : page+n : page+n]
}
