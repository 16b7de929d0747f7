//go:build moldau_sim

package mark

import "unsafe"

// A guest executes one run on one thread and never preempts a goroutine, so this state needs no
// lock.
var (
	observers []func(name, process string)
	processes = map[unsafe.Pointer]string{} // by set of pprof labels
)

// Hit reports a rare state to the observers.
func Hit(name string) {
	process := processes[labels()]
	for _, observe := range observers {
		observe(name, process)
	}
}

// Observe adds a function that is called for every hit. The process is the name that Attribute
// received, or "" on a goroutine that a timer started. The function runs on the goroutine that hit
// the mark, possibly with a lock held, so it must not block or call the broker.
func Observe(observe func(name, process string)) { observers = append(observers, observe) }

// Attribute names the process to which the calling goroutine and its descendants belong. The
// goroutine must have set pprof labels of its own, because its descendants inherit them.
func Attribute(process string) { processes[labels()] = process }

//go:linkname labels runtime/pprof.runtime_getProfLabel
func labels() unsafe.Pointer
