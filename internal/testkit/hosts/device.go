package hosts

import (
	"sync"
	"time"
)

// Operation is a kind of request to a disk.
type Operation string

// The operations at which the power can fail.
const (
	WriteOrFlush Operation = "write or flush"
	Flush        Operation = "flush"
	// LargeFlush is a flush of at least 256 KiB.
	LargeFlush Operation = "large flush"
)

const largeFlushBytes = 256 << 10

type power int

const (
	powerOn power = iota
	// powerOff blocks all writes and flushes, so that a program cannot acknowledge anything that depends on them.
	powerOff
	// draining completes all requests, so that killed programs can exit and the file system can be unmounted. None of
	// these writes survives.
	draining
)

// device adds the power supply and the timing to a medium. Its methods may be called concurrently.
type device struct {
	mu      sync.Mutex
	changed *sync.Cond
	medium  medium
	power   power
	// The power fails when countdown more operations of the kind trigger have arrived.
	trigger   Operation
	countdown int

	flushLatency time.Duration
	operations   int
	// openFiles counts the users of the device's file, such as the loop driver.
	openFiles int
}

func newDevice(data []byte) *device {
	d := &device{medium: medium{data: data}}
	d.changed = sync.NewCond(&d.mu)
	return d
}

// update calls f with the mutex held, and wakes the waiting calls.
func (d *device) update(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
	d.changed.Broadcast()
}

// waitFor waits until done returns true or the timeout expires. The caller holds the mutex.
func (d *device) waitFor(timeout time.Duration, done func() bool) bool {
	expired := false
	timer := time.AfterFunc(timeout, func() { d.update(func() { expired = true }) })
	defer timer.Stop()
	for !done() && !expired {
		d.changed.Wait()
	}
	return done()
}

func (d *device) read(out []byte, offset, size int) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	data := d.medium.data[min(offset, len(d.medium.data)):]
	return append(out, data[:min(size, len(data))]...)
}

func (d *device) write(offset int, data []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.power == powerOn {
		d.medium.write(offset, data)
	} else {
		d.medium.writeDoomed(offset, data)
	}
	d.arrived(d.trigger == WriteOrFlush)
}

func (d *device) flush() {
	d.mu.Lock()
	defer d.mu.Unlock()
	latency := d.flushLatency
	if latency > 0 {
		d.waitFor(latency, func() bool { return d.power != powerOn || d.flushLatency < latency })
	}
	large := d.trigger == LargeFlush && d.medium.flushableBytes() >= largeFlushBytes
	d.arrived(d.trigger == WriteOrFlush || d.trigger == Flush || large)
	if d.power == powerOn {
		d.medium.flush()
	}
}

// arrived counts an operation, and blocks while the power is off.
func (d *device) arrived(triggers bool) {
	d.operations++
	if triggers && d.power == powerOn {
		d.countdown--
		if d.countdown == 0 {
			d.power = powerOff
			d.changed.Broadcast()
		}
	}
	for d.power == powerOff {
		d.changed.Wait()
	}
}
