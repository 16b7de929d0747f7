//go:build linux || darwin

package osfs

import (
	"testing"

	"github.com/moldau/moldau/disk/vfs"
)

func TestReservedSpaceIsNotUsed(t *testing.T) {
	got, want := usageOf(252, 199, 39), vfs.Usage{Total: 53 + 39, Free: 39}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
