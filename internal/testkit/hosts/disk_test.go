package hosts

import (
	"testing"
	"time"
)

func TestDisk(t *testing.T) {
	RequireDisks(t, Ext4)
	t.Parallel()
	Run(t, func(network *Network) {
		host := network.AddHost()
		disk := host.AddDisk(Ext4)
		host.Run("sh", "-c", `cd "$0" && echo kept >synced && sync synced . && echo lost >unsynced`, disk.Dir)
		disk.CutPowerAt(Flush, 1)
		blocked := host.Command("sync", disk.Dir+"/unsynced")
		check(t, blocked.Start())
		if !disk.AwaitPowerCut(time.Minute) {
			t.Fatal("the sync did not cut the power")
		}
		check(t, blocked.Process.Kill())
		disk.RestorePower(NoWrites, nil)
		if blocked.Wait() == nil {
			t.Error("the sync completed without power")
		}
		content := host.Run("sh", "-c", `cat "$0"/*synced`, disk.Dir)
		if content != "kept" {
			t.Errorf("after the power loss, the files contain %q", content)
		}

		write := func() error {
			_, err := output(host.Command("dd", "if=/dev/zero", "of="+disk.Dir+"/large", "bs=1M", "count=4"))
			return err
		}
		disk.Fill(1 << 20)
		if write() == nil {
			t.Error("the full disk took 4 MiB")
		}
		disk.Free()
		check(t, write())
	})
}

func TestFlushHangsUntilTheLatencyFalls(t *testing.T) {
	d := &Disk{device: newDevice(nil)}
	d.SetFlushLatency(time.Hour)
	flushed := make(chan struct{})
	go func() {
		d.device.flush()
		close(flushed)
	}()
	select {
	case <-flushed:
		t.Fatal("the flush did not wait")
	case <-time.After(50 * time.Millisecond):
	}
	d.SetFlushLatency(0)
	<-flushed
}
