package peer

import (
	"bytes"
	"net"
	"sync"
	"time"
)

// delayedReadsMax limits the reads that are in flight in one direction of a connection.
const delayedReadsMax = 1024

// Delay forwards the connections of a listener to an address, and adds a duration to each round trip. It models
// neither TCP's window nor losses. It returns when the listener is closed.
func Delay(l net.Listener, target string, roundTrip time.Duration) {
	for {
		near, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer near.Close()
			far, err := net.Dial("tcp", target)
			if err != nil {
				return
			}
			var directions sync.WaitGroup
			directions.Go(func() { forward(far, near, roundTrip/2) })
			directions.Go(func() { forward(near, far, roundTrip/2) })
			directions.Wait()
		}()
	}
}

// forward copies data with a delay, and then closes the destination.
func forward(to, from net.Conn, delay time.Duration) {
	type read struct {
		due  time.Time
		data []byte
	}
	reads := make(chan read, delayedReadsMax)
	go func() {
		defer close(reads)
		buffer := make([]byte, 256<<10)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			reads <- read{time.Now().Add(delay), bytes.Clone(buffer[:n])}
		}
	}()
	for r := range reads {
		time.Sleep(time.Until(r.due)) // the delay that the proxy adds
		_, _ = to.Write(r.data)       // the other direction notices a broken connection
	}
	_ = to.Close() // nothing is buffered
}
