package load

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/internal/testkit/wait"
)

// AwaitWritten waits until the files of every replica of the target's topics are as long as the
// longest replica's log. A follower may be behind, and a server may keep the end of a log in memory.
// It reads no file, which would disturb the server's writes.
func AwaitWritten(ctx context.Context, t Target) error {
	admin, err := newAdmin(t)
	if err != nil {
		return err
	}
	defer admin.Close()
	all, err := admin.DescribeAllLogDirs(ctx, nil)
	if err != nil {
		return fmt.Errorf("describe the log directories: %w", err)
	}
	sizes := map[string]int64{} // by the name of the partition's directory
	for _, dirs := range all {
		dirs.EachPartition(func(p kadm.DescribedLogDirPartition) {
			if name := fmt.Sprint(p.Topic, "-", p.Partition); strings.HasPrefix(name, t.Prefix) {
				sizes[name] = max(sizes[name], p.Size)
			}
		})
	}
	for _, data := range t.Data {
		for name, size := range sizes {
			if err := wait.Every(replicaTimeout, replicaEvery, func() error { return holds(filepath.Join(data, name), size) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// holds returns an error unless the segments in dir have at least the given size.
func holds(dir string, size int64) error {
	names, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil {
		return err
	}
	for _, name := range names {
		info, err := os.Stat(name)
		if err != nil {
			return err
		}
		size -= info.Size()
	}
	if size > 0 {
		return fmt.Errorf("the segments in %s lack %d bytes", dir, size)
	}
	return nil
}

// awaitRemoved waits until the servers have removed the files of a deleted topic, so that this work
// does not fall into a later run.
func awaitRemoved(t Target, topic string) error {
	return wait.Every(stallTimeout, replicaEvery, func() error {
		for _, data := range t.Data {
			dirs, err := os.ReadDir(data)
			if err != nil {
				return wait.Abort(err)
			}
			for _, dir := range dirs {
				if strings.HasPrefix(dir.Name(), topic+"-") {
					return fmt.Errorf("%s is deleted, but %s still has %s", topic, data, dir.Name())
				}
			}
		}
		return nil
	})
}
