package node

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// attachTimeout is how long strace may take to attach or detach.
const attachTimeout = 30 * time.Second

// Comma-separated system calls for SlowDisk. A node uses the calls in Writes only for files, and
// never for sockets.
const (
	Syncs  = "fsync,fdatasync"
	Writes = "pwrite64,pwritev,pwritev2"
)

// SlowDisk uses strace to delay the given system calls of a process by d until heal is called. The
// caller must call heal even if the process was killed. SlowDisk fails if tracing is not permitted.
func SlowDisk(strace string, pid int, calls string, d time.Duration) (heal func() error, err error) {
	cmd := exec.Command(strace, "-f", "-p", fmt.Sprint(pid), "-o", os.DevNull, "-e", "trace="+calls,
		"-e", fmt.Sprintf("inject=%s:delay_enter=%d", calls, d.Microseconds()))
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	attached, ended := make(chan struct{}), make(chan error, 1)
	go func() {
		lines, refused := bufio.NewScanner(stderr), ""
		for lines.Scan() {
			if strings.Contains(lines.Text(), "attached") {
				close(attached)
				break
			}
			refused += lines.Text()
		}
		_, _ = io.Copy(io.Discard, stderr) // one line per thread
		_ = cmd.Wait()                     // it was terminated by a signal
		ended <- errors.New("strace: " + refused)
	}()
	select {
	case <-attached:
	case err := <-ended:
		return nil, err
	case <-time.After(attachTimeout):
		_ = cmd.Process.Kill()
		return nil, fmt.Errorf("strace did not attach within %s", attachTimeout)
	}
	return func() error {
		_ = cmd.Process.Signal(syscall.SIGINT) // it may have exited with the traced process
		select {
		case <-ended:
			return nil
		case <-time.After(attachTimeout):
			_ = cmd.Process.Kill()
			return fmt.Errorf("strace did not detach within %s", attachTimeout)
		}
	}, nil
}
