package server

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/moldau/moldau/cmd/internal/cli/kafkatools/tool"
)

const (
	// daemonWaitMax limits the wait for a daemon to become ready or to fail. A node may wait for other
	// nodes, which the same script starts next.
	daemonWaitMax = 3 * time.Second
	daemonPoll    = 20 * time.Millisecond
)

// startDaemon runs a tool in a new session, with its output in $LOG_DIR/NAME.out. It reports a
// process that fails during startup.
func startDaemon(c *tool.Call, name, toolName string, args []string) error {
	binary, err := os.Executable()
	if err != nil {
		return fmt.Errorf("cannot find the path of the binary: %w", err)
	}
	path := filepath.Join(cmp.Or(c.Getenv("LOG_DIR"), "logs"), name+".out")
	log, err := openLog(path)
	if err != nil {
		return fmt.Errorf("%w: set LOG_DIR to a writable directory", err)
	}
	defer log.Close()
	before, err := log.Stat()
	if err != nil {
		return err
	}
	cmd := exec.Command(binary, args...)
	cmd.Args[0], cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = toolName, log, log, detached()
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	output := func() []byte {
		b := make([]byte, 64<<10)
		n, _ := log.ReadAt(b, before.Size()) // the file is usually shorter
		return append([]byte("\n"), b[:n]...)
	}
	for deadline := time.Now().Add(daemonWaitMax); time.Now().Before(deadline) && !bytes.Contains(output(), []byte("\nready ")); {
		select {
		case err := <-exited:
			if err != nil {
				return fmt.Errorf("%s failed; %s contains:%s", toolName, path, bytes.TrimRight(output(), "\n"))
			}
			return nil
		case <-time.After(daemonPoll):
		}
	}
	return nil
}

// openLog appends to the file, because several daemons may share it.
func openLog(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
}
