package convert

import (
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/moldau/moldau/broker"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/object/storeurl"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/security/masterkey"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// TestDownloadAndDecryptionResume loses power at every file system call of an export that downloads
// and decrypts. A second export must leave the same files as an export that was not interrupted.
func TestDownloadAndDecryptionResume(t *testing.T) {
	peer.Heavy(t)
	c, _ := tieredAndEncrypted(t)
	key, store := c.storagePaths()
	settings, _, err := config.Load([]config.Property{{Name: "log.dirs", Value: "/data-1-a,/data-1-b"}})
	check(t, err)
	conversion := broker.Conversion{
		Clock: manual.New(), Entropy: manual.NewEntropy(1), Settings: settings,
		MasterKey: must(masterkey.Open([]string{"file://" + key})), Store: must(storeurl.Open(t.Context(), "file://"+store)),
	}
	export := func(disk *memfs.FS) map[string]string {
		conversion.FS = disk
		if report, err := broker.Export(conversion, ""); err != nil {
			t.Fatalf("%v: %+v", err, report)
		}
		return filesOf(disk.CrashClone(rand.New(rand.NewPCG(1, 2))))
	}
	disk, crashes := load(t, c.dir, "data-1-a", "data-1-b"), make(chan *memfs.FS, 10_000)
	disk.OnCall(func(memfs.Call) error { // downloads call the hook concurrently
		crashes <- disk.CrashClone(rand.New(rand.NewPCG(uint64(len(crashes)), 0)))
		return nil
	})
	want := export(disk)
	close(crashes)
	t.Logf("%d power losses", len(crashes))
	for crashed := range crashes {
		if got := export(crashed); !maps.Equal(got, want) {
			maps.DeleteFunc(got, func(name, data string) bool { return want[name] == data })
			t.Fatalf("the files differ: %.100q", got)
		}
	}
}

// load copies directories to an in-memory disk.
func load(t *testing.T, root string, dirs ...string) *memfs.FS {
	disk := memfs.New()
	for _, dir := range dirs {
		check(t, fs.WalkDir(os.DirFS(root), dir, func(name string, e fs.DirEntry, err error) error {
			parent := path.Dir("/" + name)
			if err != nil {
				return err
			} else if !e.IsDir() {
				return vfs.ReplaceFile(disk, parent, e.Name(), must(os.ReadFile(root+"/"+name)))
			}
			check(t, disk.MkdirAll("/"+name))
			return disk.SyncDir(parent)
		}))
	}
	return disk
}

// filesOf returns the contents of all files except the lock files.
func filesOf(disk *memfs.FS) map[string]string {
	files := map[string]string{}
	disk.Files(func(name string, _ uint64, _ int64) {
		if !strings.HasSuffix(name, ".lock") {
			files[name] = ""
		}
	})
	for name := range files {
		files[name] = string(must(vfs.ReadFile(disk, name, 1<<30)))
	}
	return files
}
