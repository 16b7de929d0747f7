package proc

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// WithoutCompilers returns the CPU time of a process without that of a JVM's compilers and of its main thread. Those
// threads must not exit, which -XX:-UseDynamicNumberOfCompilerThreads ensures.
func (f FS) WithoutCompilers(pid int) (time.Duration, error) {
	total, err := f.Process(pid)
	names, _ := filepath.Glob(filepath.Join(f.Dir, strconv.Itoa(pid), "task", "*", "comm")) // the pattern is valid
	for _, path := range names {
		name, _ := os.ReadFile(path) // other threads may have exited
		if string(name) == "java\n" || strings.Contains(string(name), " CompilerThre") {
			thread, threadErr := f.Process(pid, "task", filepath.Base(filepath.Dir(path)))
			total.CPU, err = total.CPU-thread.CPU, errors.Join(err, threadErr)
		}
	}
	return total.CPU, err
}

// Children returns the CPU time of the living children of a process's main thread.
func (f FS) Children(pid int) (cpu time.Duration) {
	id := strconv.Itoa(pid)
	list, _ := os.ReadFile(filepath.Join(f.Dir, id, "task", id, "children")) // a process that has exited has none
	for field := range strings.FieldsSeq(string(list)) {
		child, _ := strconv.Atoi(field)
		p, _ := f.Process(child) // 0 for a child that has just exited
		cpu += p.CPU
	}
	return cpu
}
