package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/moldau/moldau/bench/compare"
	"github.com/moldau/moldau/bench/load"
	"github.com/moldau/moldau/bench/slowdisk"
)

// limited measures which share of a slow disk's bandwidth becomes log bytes. Kafka does not take
// part, because it would only fill the page cache.
func (s *session) limited(ctx context.Context) (err error) {
	disk, err := slowdisk.Open(filepath.Join(s.data, partLimited))
	if err != nil {
		fmt.Fprintf(s.table, "\nSKIPPED: the limited disk needs Linux, root, FUSE and a loop device: %v\n", err)
		return nil
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	probe, err := disk.Probe()
	if err != nil {
		return err
	}
	title := fmt.Sprintf("One node on a disk with %.0f MB/s and %s per sync (measured: %s)", slowdisk.BytesPerSecond/1e6, slowdisk.SyncLatency, probe)
	scenario := load.LimitedScenario(slowdisk.BytesPerSecond).Scale(s.scale)
	return s.loads(ctx, partLimited, []load.Scenario{scenario}, title, func() (compare.Config, error) {
		c, err := s.startBuilds(disk.Dir, 1)
		c.Disk = disk
		return c, err
	})
}
