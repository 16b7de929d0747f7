package peer

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// Each thread's sync is stalled after stallFirst calls, and then every stallNext calls.
const stallFirst, stallNext = 50, 200

// Staller uses strace to delay occasional syncs of the processes that it starts.
type Staller struct {
	// Dir receives one file per process, with one line per stall.
	Dir string
	// By is the delay added to a stalled sync.
	By time.Duration
	// CPU is the CPU to pin the processes to, or negative for no pinning.
	CPU int
}

// Under returns the command prefix for process i.
func (s Staller) Under(i int) ([]string, error) {
	if err := os.MkdirAll(s.Dir, 0o755); err != nil {
		return nil, err
	}
	var out []string
	if s.CPU >= 0 {
		taskset, err := exec.LookPath("taskset")
		if err != nil {
			return nil, err
		}
		out = append(out, taskset, "--cpu-list", strconv.Itoa(s.CPU))
	}
	strace, err := exec.LookPath("strace")
	if err != nil {
		return nil, err
	}
	const syncs = "fsync,fdatasync,pwrite64" // a direct commit is one synchronous write
	return append(out, strace, "-D", "-f", "--seccomp-bpf", "-qqq",
		"-o", fmt.Sprintf("|exec grep --line-buffered DELAYED > '%s'", s.file(i)), "-e", "signal=none", "-e", "trace="+syncs,
		"-e", fmt.Sprintf("inject=%s:delay_enter=%d:when=%d+%d", syncs, s.By.Microseconds(), stallFirst, stallNext)), nil
}

func (s Staller) file(i int) string { return filepath.Join(s.Dir, fmt.Sprint("stalls-", i+1)) }

// Stalls returns the number of stalled syncs in the first n processes.
func (s Staller) Stalls(n int) (stalls int, err error) {
	for i := range n {
		lines, err := os.ReadFile(s.file(i))
		if err != nil {
			return 0, err
		}
		stalls += bytes.Count(lines, []byte("\n"))
	}
	return stalls, nil
}
