package slowdisk

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// Open creates the disk and mounts it below dir. The caller must call Close if the error is nil.
func Open(dir string) (*Disk, error) {
	d := &Disk{Dir: filepath.Join(dir, "mount")}
	if err := d.mount(filepath.Join(dir, "device")); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

func (d *Disk) mount(file string) error {
	if err := errors.Join(os.MkdirAll(d.Dir, 0o755), os.WriteFile(file, nil, 0o600)); err != nil {
		return err
	}
	if err := d.serve(file); err != nil {
		return err
	}
	// The memory is zeroed, and a background initialization would take bandwidth from the first runs.
	if err := command("mkfs.ext4", "-q", "-F", "-b", "4096", "-N", "16384", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=1", file); err != nil {
		return err
	}
	if err := command("mount", "-t", "ext4", "-o", "loop", file, d.Dir); err != nil {
		return err
	}
	d.undo = append(d.undo, func() error { return command("umount", d.Dir) }) // also frees the loop device
	return nil
}

// serve mounts the backing file and starts its server. That is another process, because a process
// that is killed while it waits for its own disk can never exit.
func (d *Disk) serve(file string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	fd, err := syscall.Open("/dev/fuse", syscall.O_RDWR|syscall.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open /dev/fuse: %w", err)
	}
	fuse := os.NewFile(uintptr(fd), "/dev/fuse")
	defer fuse.Close()
	options := fmt.Sprintf("fd=%d,rootmode=%o,user_id=%d,group_id=%d,max_read=%d", fd, syscall.S_IFREG, os.Getuid(), os.Getgid(), requestBytesMax)
	if err := syscall.Mount("slowdisk", file, "fuse", syscall.MS_NOSUID|syscall.MS_NODEV, options); err != nil {
		return fmt.Errorf("mount a FUSE file: %w", err)
	}
	server := exec.Command(self, ServeArgument)
	server.Stdin, server.Stderr = fuse, os.Stderr
	server.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // after an interrupt, unmounting still needs it
	if err = server.Start(); err == nil {
		d.PID = server.Process.Pid
		d.undo = append(d.undo, server.Wait) // it exits when the file is unmounted and closed
	}
	d.undo = append(d.undo, func() error { return os.NewSyscallError("umount", syscall.Unmount(file, syscall.MNT_DETACH)) })
	return err
}

// Close removes the disk and its data. No file on it may be open.
func (d *Disk) Close() error {
	for _, undo := range slices.Backward(d.undo) {
		if err := undo(); err != nil {
			return fmt.Errorf("remove the disk at %s: %w", d.Dir, err)
		}
	}
	return nil
}

func command(program string, args ...string) error {
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return nil
}

// Probe measures the disk with direct synchronous writes, and describes the result.
func (d *Disk) Probe() (text string, err error) {
	const large, small, count = 4 << 20, 4 << 10, 25
	name := filepath.Join(d.Dir, "probe")
	f, err := os.OpenFile(name, os.O_CREATE|os.O_WRONLY|syscall.O_DIRECT|syscall.O_DSYNC, 0o600)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(name)) }()
	aligned, err := allocate(large)
	if err != nil {
		return "", err
	}
	defer func() { err = errors.Join(err, syscall.Munmap(aligned)) }()
	var seconds []float64
	for _, size := range []int{large, small} {
		began := time.Now()
		for range count {
			if _, err := f.WriteAt(aligned[:size], 0); err != nil {
				return "", err
			}
		}
		seconds = append(seconds, time.Since(began).Seconds()/count)
	}
	return fmt.Sprintf("%.0f MB/s with writes of 4 MiB, and %.2f ms per write of 4 KiB", large/1e6/seconds[0], 1e3*seconds[1]), nil
}

// allocate returns zeroed pages, which take memory only when they are used.
func allocate(n int) ([]byte, error) {
	return syscall.Mmap(-1, 0, n, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_PRIVATE|syscall.MAP_ANON|syscall.MAP_NORESERVE)
}
