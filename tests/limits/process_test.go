package limits

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// procFile returns a file in the /proc directory of the measured service.
func (s *site) procFile(name string) string {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", s.node.PID)) // the pattern is valid
	for _, list := range lists {
		children, _ := os.ReadFile(list) // the thread may have exited
		for _, pid := range strings.Fields(string(children)) {
			command, _ := os.ReadFile("/proc/" + pid + "/cmdline") // another child may have exited
			_, arguments, _ := strings.Cut(string(command), "\x00")
			if strings.HasPrefix(arguments, s.services[0]+"\x00") {
				text, err := os.ReadFile("/proc/" + pid + "/" + name)
				s.must(err)
				return string(text)
			}
		}
	}
	s.must(fmt.Errorf("the service %s is not running", s.services[0]))
	return ""
}

// peakBytes returns the largest resident size of the measured service so far.
func (s *site) peakBytes() int {
	_, rest, _ := strings.Cut(s.procFile("status"), "\nVmHWM:")
	var kilobytes int
	_, err := fmt.Sscan(rest, &kilobytes)
	s.must(err)
	return kilobytes << 10
}

// cpuTime returns the user and system time of the measured service.
func (s *site) cpuTime() (total time.Duration) {
	const userTime, systemTime, tick = 11, 12, 10 * time.Millisecond // see proc_pid_stat(5)
	stat := s.procFile("stat")
	fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:])
	for _, field := range []int{userTime, systemTime} {
		ticks, err := strconv.Atoi(fields[field])
		s.must(err)
		total += time.Duration(ticks) * tick
	}
	return total
}
