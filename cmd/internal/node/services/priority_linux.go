package services

import (
	"errors"
	"os"
	"strconv"
	"syscall"
)

// yieldNiceness makes Linux give the process a tenth of a CPU when it competes with a process of
// normal priority.
const yieldNiceness = 10

// lowerPriority raises the niceness of the process. Linux keeps a priority for each thread, and a
// new thread inherits it from its creator. The function therefore repeats until no thread needs a
// change.
func lowerPriority() error {
	for again := true; again; {
		again = false
		threads, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		for _, thread := range threads {
			id, err := strconv.Atoi(thread.Name())
			if err != nil {
				return err
			}
			was, err := niceness(id)
			if err == nil && was < yieldNiceness { // keep a lower priority that the operator chose
				if err = syscall.Setpriority(syscall.PRIO_PROCESS, id, yieldNiceness); err == nil {
					now, _ := niceness(id)
					again = again || now > was // some sandboxes accept the call and ignore it
				}
			}
			if err != nil && !errors.Is(err, syscall.ESRCH) {
				return err
			}
		}
	}
	return nil
}

func niceness(thread int) (int, error) {
	priority, err := syscall.Getpriority(syscall.PRIO_PROCESS, thread)
	return 20 - priority, err // the system call returns 20 minus the niceness
}
