package trial

import (
	"math/rand/v2"
	"testing"

	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

// TestNothingSurvives checks that exactly the synced data survives the simulated power loss.
func TestNothingSurvives(t *testing.T) {
	disk := memfs.New()
	for _, name := range []string{"synced", "written"} {
		f, err := disk.Create("/" + name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt([]byte("one"), 0); err != nil {
			t.Fatal(err)
		}
		if name == "synced" {
			if err := f.Sync(); err != nil {
				t.Fatal(err)
			}
			if err := disk.SyncDir("/"); err != nil {
				t.Fatal(err)
			}
			if _, err := f.WriteAt([]byte("two"), 3); err != nil {
				t.Fatal(err)
			}
		}
	}
	left := disk.CrashClone(rand.New(NothingSurvives{}))
	if b, err := vfs.ReadFile(left, "/synced", 100); err != nil || string(b) != "one" {
		t.Errorf("the file that was synced has %q: %v", b, err)
	}
	if _, err := left.Stat("/written"); err == nil {
		t.Error("a file that was never synced is there")
	}
}
