package handles

import (
	"io/fs"
	"testing"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestSlowOpenUsesTheFileThatAnotherUserHolds lets the cleaner pin a segment and remove its name while a reader opens it.
func TestSlowOpenUsesTheFileThatAnotherUserHolds(t *testing.T) {
	c, h := New(1), &Handle{}
	var pinned vfs.File
	got, err := c.Acquire(h, func() (_ vfs.File, err error) {
		pinned, err = c.Acquire(h, func() (vfs.File, error) { return memfs.New().Create("/0.log") })
		if err != nil {
			t.Fatal(err)
		}
		return nil, fs.ErrNotExist
	})
	if err != nil || got != pinned || c.Users(h) != 2 {
		t.Errorf("got %v, %v with %d users; want the pinned file with 2", got, err, c.Users(h))
	}
}
